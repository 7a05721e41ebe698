package job

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"driftlock/internal/input"
	"driftlock/internal/output"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// A Kind is a kind of job.
type Kind string

// The kinds of job.
const (
	Search Kind = "search"
	Sweep  Kind = "sweep"
	Check  Kind = "check" // of a user's test
)

const (
	recordVersion = 1
	maxRecordSize = 1 << 30
)

// A Plan says what a job runs. All its shards have the same plan.
type Plan interface {
	Kind() Kind
	Check() error
	// Command returns the command line of the whole job. Different plans have different commands.
	Command() string
}

// A Record is the state of one shard of a job, as one line of JSON. It is written when the shard
// starts, now and then, and when it ends. So a shard that was killed leaves an unfinished record.
type Record[P Plan, R any] struct {
	Kind     Kind   `json:"record"`
	Version  int    `json:"version"`
	Build    string `json:"build"`
	Shard    Shard  `json:"shard"`
	Finished bool   `json:"finished"`
	Merged   bool   `json:"merged,omitzero"` // from shards that stopped early, so the seeds have gaps
	Plan     P      `json:"plan"`
	Result   R      `json:"result"`
}

// NewRecord returns that of a shard which has not begun.
func NewRecord[P Plan, R any](plan P, shard Shard) *Record[P, R] {
	return &Record[P, R]{Kind: plan.Kind(), Version: recordVersion, Build: Build(), Shard: shard, Plan: plan}
}

// Open returns the record from which a shard resumes, or a new one if file is "" or does not exist.
func Open[P Plan, R any](file string, plan P, shard Shard) (*Record[P, R], error) {
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && info.Size() == 0) {
		return NewRecord[P, R](plan, shard), nil
	}
	r, err := Load[P, R](file)
	switch {
	case err != nil:
	case r.Plan.Command() != plan.Command() || r.Shard != shard:
		err = fmt.Errorf("%s is the record of another job (%s --shard %v)", file, r.Plan.Command(), r.Shard)
	case r.Build != Build():
		err = fmt.Errorf("%s was written by version %s, and this is %s", file, r.Build, Build())
	case r.Merged:
		err = fmt.Errorf("%s was merged from shards, and only those can resume", file)
	default:
		return r, nil
	}
	return nil, fmt.Errorf("%w; choose another file with --records", err)
}

var kindField = regexp.MustCompile(`^\W*\{\s*"record":\s*"(search|sweep|check)"`)

// KindOf returns the kind of the record in a regular file, or "" if there is none.
func KindOf(file string) Kind {
	if match := kindField.FindSubmatch(head(file)); match != nil {
		return Kind(match[1])
	}
	return ""
}

var recordFields = regexp.MustCompile(`(?s)"version":.*"build":.*"shard":.*"plan":`)

// output returns the kind of file that a record of this kind may replace.
func (k Kind) output() output.Kind {
	return output.Kind{Name: "the record of a " + string(k), Is: func(file string) bool {
		return KindOf(file) == k && recordFields.Match(head(file))
	}}
}

// head returns the beginning of a file. Without its zero bytes, UTF-16 matches as well.
func head(file string) []byte { return bytes.ReplaceAll(output.Head(file), []byte{0}, nil) }

// Load reads a record.
func Load[P Plan, R any](file string) (*Record[P, R], error) {
	var r Record[P, R]
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return nil, err
	case KindOf(file) != r.Plan.Kind():
		return nil, fmt.Errorf("%s is not the record of a %s", file, r.Plan.Kind())
	case info.Size() > maxRecordSize:
		return nil, fmt.Errorf("%s: a record has at most 1 GiB", file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := r.decode(text); err != nil {
		return nil, fmt.Errorf("the record %s cannot be read: %w", file, err)
	}
	return &r, nil
}

func (r *Record[P, R]) decode(text []byte) error {
	text, err := input.Text(text)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, r); err != nil {
		return err
	}
	if r.Version != recordVersion {
		return fmt.Errorf("it has format %d, and this program reads format %d", r.Version, recordVersion)
	}
	if !r.Shard.valid() {
		return fmt.Errorf("there is no shard %v", r.Shard)
	}
	return r.Plan.Check()
}

// Save writes the record in one step, so that a kill leaves the old one or the new one. It replaces
// only records of its kind, and does nothing if file is "".
func (r *Record[P, R]) Save(file string) error {
	if file == "" {
		return nil
	}
	if err := r.Kind.output().Check(file); err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(file); err == nil { // or the rename would replace the link
		file = target
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is no regular file, which a record needs: choose another name", file)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(file), ".driftlock-*")
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	_ = draft.Chmod(0o644) // for a merge by another user; some shared volumes have no modes
	if err := errors.Join(WriteJSON(draft, r), draft.Close()); err != nil {
		return err
	}
	return os.Rename(draft.Name(), file)
}

// WriteJSON writes a value as one line. The same value always has the same text.
func WriteJSON(w io.Writer, value any) error {
	text, err := json.Marshal(value, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return err
	}
	_, err = w.Write(append(text, '\n'))
	return err
}
