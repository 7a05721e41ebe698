package legacy

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"driftlock/internal/textio/cmdline"
	"driftlock/internal/textio/textfile"
	"driftlock/sim/scenario"
)

// Findings are what "search --records" wrote. Their seeds give other scenarios today, so a
// violation is rerun from its file.
type Findings struct {
	Violations []Violation
	Sums       []Sum
}

// A SearchID identifies a search. All its shards have the same.
type SearchID struct {
	Code     string `json:"code"` // the version that ran
	Space    string `json:"space"`
	Sampling string `json:"sampling"`
	Guided   bool   `json:"guided,omitzero"`
	Flaws    string `json:"flaws,omitzero"`
	Bugs     bool   `json:"bugs,omitzero"`
	First    uint64 `json:"first"`
	Seeds    uint64 `json:"seeds"` // 0: until stopped
}

// A Violation is a seed that violated an invariant.
type Violation struct {
	SearchID
	Seed      uint64   `json:"seed"`
	Invariant string   `json:"invariant"` // "I1" to "I7"
	Margin    *int64   `json:"margin_ns"`
	Unmet     []string `json:"unmet,omitempty"` // "A1" to "A6"
	Hash      string   `json:"hash"`
	File      string   `json:"file"` // the scenario, in the folder of the records
}

// A Sum has the totals of a search or of one shard.
type Sum struct {
	SearchID
	Shard    string         `json:"shard,omitzero"`   // such as "2/4"
	Stopped  bool           `json:"stopped,omitzero"` // before its last seed
	Held     uint64         `json:"held"`
	Violated uint64         `json:"broke"`
	Leases   uint64         `json:"leases"`
	Closest  *Closest       `json:"closest"`
	Probes   map[string]int `json:"probes"` // how often each dangerous state was reached
}

// Closest is the passing run with the least slack.
type Closest struct {
	Seed uint64 `json:"seed"`
	Left int64  `json:"left_ns"`
}

type findingsLine struct {
	Violation *Violation `json:"break,omitzero"`
	Sum       *Sum       `json:"sum,omitzero"`
}

// IsFindings reports whether a file that begins with head has search records.
func IsFindings(head []byte) bool {
	text, _ := io.ReadAll(textfile.NewReader(bytes.NewReader(head)))
	return findingsStart.Match(text)
}

// ReadFindings reads search records. It skips a last line that is cut off, which a search leaves
// behind if its machine goes down; Missing then reports that the search has no totals.
func ReadFindings(name string, r io.Reader) (*Findings, error) {
	f, cutOff := new(Findings), false
	err := eachLine(textfile.NewReader(r), func(text []byte) error {
		if cutOff {
			return errors.New("the record before this one is cut off")
		}
		var line findingsLine
		err := json.Unmarshal(text, &line, json.RejectUnknownMembers(true))
		if cutOff = errors.Is(err, io.ErrUnexpectedEOF); cutOff {
			return nil
		}
		if err != nil {
			return fmt.Errorf("not a search record: %w", err)
		}
		return f.add(line)
	})
	if err == nil && len(f.Violations)+len(f.Sums) == 0 {
		err = errors.New("there is no complete search record")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return f, nil
}

func (f *Findings) add(line findingsLine) error {
	b, s := line.Violation, line.Sum
	switch {
	case (b == nil) == (s == nil):
		return errors.New(`a search record has either "break" or "sum"`)
	case s != nil && s.Shard != "" && s.shards() == 0:
		return fmt.Errorf("sum.shard %.40q: must be i/n, from 1/n to n/n", s.Shard)
	case s != nil:
		f.Sums = append(f.Sums, *s)
	case !strings.HasSuffix(b.File, ".json") || strings.ContainsAny(b.File, `/\`):
		return fmt.Errorf("break.file %.80q: must name a .json file in the same folder", b.File)
	case b.invariant() == 0:
		return fmt.Errorf("break.invariant %.40q: must be from I1 to I7", b.Invariant)
	default:
		f.Violations = append(f.Violations, *b)
	}
	return nil
}

// invariant returns the violated invariant, or 0 if it is unknown.
func (b *Violation) invariant() (i scenario.Invariant) {
	_ = i.UnmarshalText([]byte(b.Invariant))
	return i
}

// Text returns the records in the form that ReadFindings reads.
func (f *Findings) Text() (text []byte) {
	add := func(line findingsLine) {
		b, _ := json.Marshal(line, json.Deterministic(true)) // it was read from JSON
		text = append(append(text, b...), '\n')
	}
	for _, b := range f.Violations {
		add(findingsLine{Violation: &b})
	}
	for _, s := range f.Sums {
		add(findingsLine{Sum: &s})
	}
	return text
}

// Summary returns the totals, and each violation with the command that reruns it. Dir is the
// folder of the scenario files.
func (f *Findings) Summary(dir string) string {
	var text strings.Builder
	for _, s := range f.Sums {
		fmt.Fprintf(&text, "%s: %d passed, %d failed, %d grants.\n", s.name(), s.Held, s.Violated, s.Leases)
	}
	for _, b := range f.Violations {
		fmt.Fprintf(&text, "%s, seed %d: %v", b.Space, b.Seed, b.invariant())
		if b.Margin != nil {
			fmt.Fprintf(&text, " by %v", time.Duration(*b.Margin).Abs())
		}
		fmt.Fprintf(&text, ". Rerun: %s run %s\n", cmdline.Replay(), cmdline.Quote(filepath.Join(dir, b.File)))
	}
	return text.String()
}

func (s *Sum) name() string {
	name := fmt.Sprintf("%d seeds of %s from %d on", s.Seeds, s.Space, s.First)
	if s.Shard != "" {
		name = fmt.Sprintf("shard %s of %s", s.Shard, name)
	}
	return name
}
