package fingerprint

import (
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/simtest"
)

// A workload is a user's test: the arguments of a call of simtest.Check, and the flags with which it runs.
type workload struct {
	name    string
	space   sim.Space
	code    sim.Workload
	options []sim.Option
	flags   []string

	// edited is the code of a second run of the test, which begins with the files that the first has saved. It may be nil.
	edited sim.Workload

	// saves is how many scenario files the test must leave. It keeps .ci/record from recording a search that misses a bug.
	saves int

	needsMachines bool
	onlyMargins   bool // the test calls simtest.Margins
}

// A fingerprint is what one search has done.
type fingerprint struct {
	scenarios [][]byte // as JSON, in the order of their runs
	result    string   // the verdict, the reports, the saved files and the search plan
}

func TestFingerprints(t *testing.T) {
	testkit.Slow(t)
	if !recorded.Rewriting() {
		machines.Thorough(t)
	}
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			if w.needsMachines {
				machines.Need(t)
			}
			if stage := os.Getenv(stageVariable); stage != "" {
				w.runAsUser(t, stage)
				return
			}
			t.Parallel()
			got, file := w.search(t), filepath.Join("testdata", driver(), w.name+".txt")
			want, differs := recorded.Reference(t, file, got.String(), func() string { return w.search(t).String() })
			if difference := got.differenceFrom(want); difference != "" {
				differs(difference)
			}
		})
	}
}

func TestDifferenceNamesTheFirstRun(t *testing.T) {
	of := func(result, scenarios string) fingerprint {
		f := fingerprint{result: result}
		for _, sc := range strings.Fields(scenarios) {
			f.scenarios = append(f.scenarios, []byte(sc))
		}
		return f
	}
	earlier := of("PASS\n", "a b c").String()
	for want, got := range map[string]fingerprint{
		`^$`:                            of("PASS\n", "a b c"),
		`^run 2 is the first .*\nx\n?$`: of("PASS\n", "a x y"),
		`^run 4 is the first .*\nd\n?$`: of("PASS\n", "a b c d"),
		`^the search ends after 2 of `:  of("PASS\n", "a b"),
		`(?s)same runs.*FAIL.*PASS`:     of("FAIL\n", "a b c"),
	} {
		if text := got.differenceFrom(earlier); !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("got %q, want %s", text, want)
		}
	}
}

func driver() string {
	if simtest.OnMachines() {
		return "machines"
	}
	return "bubble"
}

func save(t *testing.T, file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
}

var places = regexp.MustCompile(`([^\s(]*/)?(\w+\.go):\d+`)

// withoutLines drops folders and line numbers, so an edit of one workload leaves the fingerprints of the others alone.
func withoutLines(text string) string { return places.ReplaceAllString(text, "$2") }

// planText has a line for each entry about work, and one for all faults at each other target.
func planText(plan *searchplan.Plan) string {
	var lines []string
	faults := map[string][]string{}
	for _, e := range plan.Where(func(*searchplan.Entry) bool { return true }) {
		name := withoutLines(strings.TrimSpace(e.Name + " " + e.Renewal))
		if e.Subject == searchplan.Work {
			lines = append(lines, fmt.Sprintf("work %s: %s\n", name, ending(e)))
		} else {
			faults[name] = append(faults[name], e.Fault+"="+ending(e))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(faults)) {
		lines = append(lines, fmt.Sprintf("%s: %s\n", name, counted(faults[name])))
	}
	return strings.Join(lines, "")
}

// ending says how an entry has ended. A reason has the number that it has in a record.
func ending(e *searchplan.Entry) string {
	text := []string{"pending", "tried", "measured", "skipped", "counted"}[e.State]
	if e.Reason != searchplan.OK {
		text += fmt.Sprintf("(%d)", e.Reason)
	}
	if e.Margin != nil {
		text += fmt.Sprintf(" %v of %v", e.Margin.Is, e.Margin.Lease)
	}
	return text
}

// counted returns each distinct word once, with its count.
func counted(words []string) string {
	counts := map[string]int{}
	for _, word := range words {
		counts[word]++
	}
	var distinct []string
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		distinct = append(distinct, fmt.Sprintf("%d %s", counts[word], word))
	}
	return strings.Join(distinct, ", ")
}

// runsHeading parts the result from the hashes in a file.
const runsHeading = "\nruns:\n"

func (f fingerprint) hashes() (hashes []string) {
	for _, sc := range f.scenarios {
		hashes = append(hashes, fmt.Sprintf("%05x", crc32.ChecksumIEEE(sc)>>12))
	}
	return hashes
}

// String returns the text of a file.
func (f fingerprint) String() string {
	const perLine = 20
	var b strings.Builder
	b.WriteString(f.result + runsHeading)
	for line := range slices.Chunk(f.hashes(), perLine) {
		fmt.Fprintln(&b, strings.Join(line, " "))
	}
	return b.String()
}

// differenceFrom describes the first difference from the text of a file, or returns "".
func (f fingerprint) differenceFrom(file string) string {
	result, runs, _ := strings.Cut(file, runsHeading)
	got, want := f.hashes(), strings.Fields(runs)
	for i, hash := range got {
		if i >= len(want) || hash != want[i] {
			return fmt.Sprintf("run %d is the first that differs, of %d (recorded: %d). Its scenario is now\n%s",
				i+1, len(got), len(want), f.scenarios[i])
		}
	}
	switch {
	case len(got) < len(want):
		return fmt.Sprintf("the search ends after %d of %d runs, with\n%s", len(got), len(want), f.result)
	case f.result != result:
		return fmt.Sprintf("the same runs have led to\n%s\nand not to\n%s", f.result, result)
	}
	return ""
}
