package legacy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"driftlock/internal/textio/textfile"
	"driftlock/sim/internal/invariants"
)

// read returns a file of testdata. An earlier release wrote them all.
func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func throughPowerShell(text string) string {
	units := utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")))
	b, _ := binary.Append(nil, binary.LittleEndian, units)
	return string(b)
}

// verdicts.txt has what that release found in each history: events, violated invariants, margin,
// and the hash, which covers every field of every event.
func TestHistoriesOpenWhole(t *testing.T) {
	for want := range strings.Lines(read(t, "verdicts.txt")) {
		name := strings.Fields(want)[0]
		for _, text := range []string{read(t, name), throughPowerShell(read(t, name))} {
			_, h, err := Open(name, strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			v := invariants.Check(h)
			margin, _ := v.Margin()
			got := fmt.Sprintf("%s %d %d %v %v\n", name, h.Len(), v.Broken(), margin, h.Hash())
			if got != want {
				t.Errorf("got  %swant %s", got, want)
			}
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	good := read(t, "workload.history")
	lines := slices.Collect(strings.Lines(good))
	for want, text := range map[string]string{
		"cut off":                  strings.Join(lines[:5], ""),
		"line 2: the recorded":     lines[0] + lines[2],
		"checksum":                 strings.Replace(good, "packing", "parking", 1),
		"no event of this":         strings.Replace(good, `"node":"A"`, `"node":"Z"`, 1),
		"version 2":                strings.Replace(good, `"history":1`, `"history":2`, 1),
		"after the end":            good + good,
		"replay merge x":           read(t, "search/whole.jsonl"),
		"replay tune --measured x": `{"format": "driftlock-clocks-1"}`,
		"empty":                    "",
	} {
		if _, _, err := Open("x", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func TestEndlessInput(t *testing.T) {
	for _, start := range []string{"", `{"history":`} {
		_, _, err := Open("x", io.MultiReader(strings.NewReader(start), zeros{}))
		if !errors.Is(err, textfile.ErrTooLarge) {
			t.Errorf("after %q: %v", start, err)
		}
	}
}

func findings(t *testing.T, text string) *Findings {
	t.Helper()
	f, err := ReadFindings("x", strings.NewReader(text))
	if err != nil || !IsFindings([]byte(text)) {
		t.Fatalf("not read as search records: %v", err)
	}
	return f
}

func TestShardsMergeToTheWholeSearch(t *testing.T) {
	whole := read(t, "search/whole.jsonl")
	one := findings(t, read(t, "search/shard-1.jsonl"))
	two := findings(t, throughPowerShell(read(t, "search/shard-2.jsonl")))
	for _, parts := range [][]*Findings{{one, two}, {two, one, one}, {one, findings(t, whole)}} {
		if merged := MergeFindings(parts...); string(merged.Text()) != whole || merged.Missing() != nil {
			t.Errorf("missing %q in\n%s", merged.Missing(), merged.Text())
		}
	}
	if missing := MergeFindings(one).Missing(); len(missing) != 1 || !strings.HasPrefix(missing[0], "shard 2/2") {
		t.Errorf("without the second shard: %q", missing)
	}
	const want = "seed 24: trusted-too-long by 15.467436ms. Rerun: go tool replay run driftlock-drift-wide-24.json"
	if summary := one.Summary("."); !strings.Contains(summary, want) {
		t.Error(summary)
	}
}

func TestDamagedFindings(t *testing.T) {
	lines := slices.Collect(strings.Lines(read(t, "search/shard-1.jsonl")))
	if f := findings(t, lines[0]+lines[1][:40]); len(f.Violations) != 1 || len(f.Missing()) != 1 {
		t.Errorf("a search that was killed: %+v, missing %q", f, f.Missing())
	}
	for want, text := range map[string]string{
		"cut off":              lines[0][:40] + "\n" + lines[1],
		"same folder":          strings.Replace(lines[0], `"file":"`, `"file":"../`, 1),
		"sum.shard":            `{"sum":{"shard":"3/2"}}`,
		"line 2: not a search": lines[0] + "hello",
	} {
		if _, err := ReadFindings("x", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
