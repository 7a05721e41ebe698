package stored

import (
	"path/filepath"
	"strings"
	"testing"

	"driftlock/sim/scenario"
)

// recordsOf returns the folder with two shards of each test that a release has run.
func recordsOf(commit string) string { return "testdata/files/" + commit + "/records" }

// TestRecordsOfTestsKeepTheirVerdicts merges the records. The result must have each value of the record in the folder
// merged, which b92afa47, or the later release that wrote the shards, has made of them.
func TestRecordsOfTestsKeepTheirVerdicts(t *testing.T) {
	for _, c := range []struct {
		release, files  string
		status          int
		verdict, detail string
	}{
		{"295bd392", "Passed-*", 0, "PASS", "906ms"},
		{"295bd392", "PassedWithHost-*", 0, "PASS", "100 scenarios"},
		{"295bd392", "PassedWithUsers-*", 0, "PASS", "100 scenarios"},
		{"295bd392", "Failed-*", 1, "FAIL", "no-recovery"},
		{"295bd392", "SmallMargin-*", 1, "FAIL", "MinMargin"},
		{"295bd392", "NeverReached-*", 1, "FAIL", "the export is sent"},
		{"295bd392", "OnlyErrors-*", 1, "FAIL", "script 24df5c82"},
		{"295bd392", "Passed-*-1of2", 4, "INCOMPLETE", "2/2"},
		{"295bd392", "Failed-*-2of2", 4, "FAIL", "1/2"},
		{"9284850c", "Passed-*", 0, "PASS", "906ms"},
		{"9284850c", "PassedWithInputs-*", 0, "PASS", "cancel=4281"},
		{"9284850c", "Failed-*", 1, "FAIL", "c2 drew batch"},
		{"9284850c", "Gated-*", 1, "FAIL", "no-evidence"},
		{"0dfaf381", "Passed-*", 0, "PASS", "906ms"},
		{"0dfaf381", "PassedWithModel-*", 0, "PASS", "get="},
		{"0dfaf381", "Allowed-*", 0, "PASS", "refund"},
		{"0dfaf381", "Failed-*", 1, "FAIL", "stuck-action"},
		{"0dfaf381", "Gated-*", 1, "FAIL", "idle-action"},
		{"6ebe3d35", "UnseenKey-*", 1, "FAIL", "unseen-key"},
		{"59fd829a", "Paused-*", 0, "PASS", "734 scenarios"},
		{"59fd829a", "Unpaused-*", 0, "PASS", "the space rules out the pause"},
		{"59fd829a", "Skew-*", 0, "PASS", "872 scenarios"},
		{"a6df39f3", "WallClock-*", 0, "PASS", "654 scenarios"},
		{"a6df39f3", "UnusedSkew-*", 0, "PASS", "scenarios"},
		{"b92afa47", "Fake-*", 0, "PASS", "1706 fake calls"},
		{"b92afa47", "CutOff-*", 0, "PASS", "29.549s"},
		{"b92afa47", "Mute-*", 1, "FAIL", "No client has sent any request"},
		{"b92afa47", "Undone-*", 1, "FAIL", "a later Offsets has replaced it"},
		{"e9bceb38", "Step-*", 0, "PASS", "869 scenarios"},
		{"e9bceb38", "Semaphore-*", 1, "FAIL", "That makes 3 holders"},
		{"e8f433f7", "GaveUp-*", 0, "PASS", "search gave up adding slow replies"},
		{"1a172ffb", "Passed-*", 0, "PASS", "502 scenarios"},
	} {
		t.Run(c.release+"/"+c.files, func(t *testing.T) {
			files := glob(t, recordsOf(c.release)+"/TestRecord"+c.files+".jsonl")
			got := run(t, ".", replay(t), append([]string{"merge", "--json"}, files...)...)
			hasVerdict := strings.Contains(got.stderr, "--- "+c.verdict)
			if got.status != c.status || !hasVerdict || !strings.Contains(got.stderr, c.detail) {
				t.Errorf("want %+v, got status %d and\n%s", c, got.status, got.stderr)
			}
			merged := strings.Replace(c.files, "-*", "", 1) + ".json"
			wantValues(t, got.stdout, read(t, filepath.Join(recordsOf(c.release), "merged", merged)))
		})
	}
}

func TestRecordOfTestYieldsItsFailure(t *testing.T) {
	out := t.TempDir()
	files := glob(t, recordsOf("295bd392")+"/TestRecordFailed-*")
	run(t, ".", replay(t), append([]string{"merge", "--out", out}, files...)...)
	sc, err := scenario.Load(filepath.Join(out, "example.com/tests/testdata/driftlock/TestRecordFailed.json"))
	check(t, err)
	if len(sc.Faults) != 1 || sc.Faults[0].Kind != "shutdown" {
		t.Errorf("the saved scenario has the faults %+v, want one shutdown", sc.Faults)
	}
}
