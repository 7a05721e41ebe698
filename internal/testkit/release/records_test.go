package release

import (
	"path/filepath"
	"strings"
	"testing"

	"driftlock/sim/scenario"
)

// recordsOfTests has two shards of each test in testdata/programs/295bd392/tests/records_test.go.
const recordsOfTests = "testdata/files/295bd392/records"

// TestRecordsOfTestsKeepTheirVerdicts merges the records with the release that wrote them, and with today's replay.
// The merged record must keep each value too.
func TestRecordsOfTestsKeepTheirVerdicts(t *testing.T) {
	released := checkOut(t, "295bd392")
	for _, c := range []struct {
		files           string
		status          int
		verdict, detail string
	}{
		{"Passed-*", 0, "PASS", "906ms"},
		{"PassedWithHost-*", 0, "PASS", "100 scenarios"},
		{"PassedWithUsers-*", 0, "PASS", "100 scenarios"},
		{"Failed-*", 1, "FAIL", "no-recovery"},
		{"SmallMargin-*", 1, "FAIL", "MinMargin"},
		{"NeverReached-*", 1, "FAIL", "the export is sent"},
		{"OnlyErrors-*", 1, "FAIL", "script 24df5c82"},
		{"Passed-*-1of2", 4, "INCOMPLETE", "2/2"},
		{"Failed-*-2of2", 4, "FAIL", "1/2"},
	} {
		t.Run(c.files, func(t *testing.T) {
			files := glob(t, recordsOfTests+"/TestRecord"+c.files+".jsonl")
			merge := func(tr tree) (record string) {
				got := run(t, ".", tr.replay(t), append([]string{"merge", "--json"}, files...)...)
				hasVerdict := strings.Contains(got.stderr, "--- "+c.verdict)
				if got.status != c.status || !hasVerdict || !strings.Contains(got.stderr, c.detail) {
					t.Errorf("%s: want %+v, got status %d and\n%s", tr, c, got.status, got.stderr)
				}
				return got.stdout
			}
			got := leaves(t, merge(current))
			for path, want := range leaves(t, merge(released)) {
				if got[path] != want {
					t.Errorf("%s is %q, was %q", path, got[path], want)
				}
			}
		})
	}
}

func TestRecordOfTestYieldsItsFailure(t *testing.T) {
	out := t.TempDir()
	files := glob(t, recordsOfTests+"/TestRecordFailed-*")
	run(t, ".", current.replay(t), append([]string{"merge", "--out", out}, files...)...)
	sc, err := scenario.Load(filepath.Join(out, "example.com/tests/testdata/driftlock/TestRecordFailed.json"))
	check(t, err)
	if len(sc.Faults) != 1 || sc.Faults[0].Kind != "shutdown" {
		t.Errorf("the saved scenario has the faults %+v, want one shutdown", sc.Faults)
	}
}
