package gotest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestHidesPasses(t *testing.T) {
	for args, want := range map[string]bool{
		"./...": true, "-short .": true, "-run X -count 1 ./a": true, ". -rapid.seed 1": true, "-v=false .": true,
		"-gcflags -N .": true, "": false, "-run X": false, "-rapid.seed=1 .": false, "-args .": false,
		"-v .": false, ". -update -v": false, "--json .": false, ". -test.v": false, "-bench . .": false, "-c .": false,
	} {
		if got := Parse(nil, strings.Fields(args)).HidesPasses(); got != want {
			t.Errorf("go test %s: got %v", args, got)
		}
	}
	if Parse([]string{"-json"}, []string{"."}).HidesPasses() {
		t.Error("GOFLAGS is ignored")
	}
}

func TestFilterLeavesNoticesAndFailures(t *testing.T) {
	const notice = "TestA: passed, but\nNote:      one\n           two\n                    a row of a moment\n"
	const rest = "ok  \ta\t(cached)\n?   \tb\t[no test files]\nlog\n--- FAIL: TestC\nFAIL\nFAIL\tc\t1s\nFAIL"
	var got strings.Builder
	f := NewFilter(&got)
	for part := range slices.Chunk([]byte("TestA: searching\n"+notice+"log\n           more\nPASS\n"+rest), 7) {
		f.Write(part)
	}
	f.Flush()
	if got.String() != notice+rest {
		t.Errorf("got\n%s", &got)
	}
}

func TestShardReplacesItsRecordFromAnotherClone(t *testing.T) {
	repository := fstest.MapFS{
		"go.work":  {},
		"a/go.mod": {Data: []byte("// The module of a.\nmodule example.com/a // a comment\n")},
		"b/go.mod": {Data: []byte(`module "example.com/b"`)},
	}
	first, second, records := t.TempDir(), t.TempDir(), t.TempDir()
	if err := errors.Join(os.CopyFS(first, repository), os.CopyFS(second, repository)); err != nil {
		t.Fatal(err)
	}
	line := Parse(nil, []string{"./...", "-driftlock.records", records, "-driftlock.shard=2/4"})
	ofEarlierRelease := recordFile(records, line.plan(filepath.Base(first)))
	if err := os.WriteFile(ofEarlierRelease, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	folders := []string{".", "a", "b", "a/worker", "b/worker"}
	for _, folder := range folders {
		line.RecordExit(filepath.Join(first, folder), func() error { return errors.New("killed") })
	}
	for i, folder := range folders {
		err := line.RecordExit(filepath.Join(second, folder), func() error { return nil })
		left, _ := os.ReadDir(records)
		if want := len(folders) - i - 1; err != nil || len(left) != want {
			t.Errorf("after a pass in %s, %d records are left, want %d; error: %v", folder, len(left), want, err)
		}
	}
}
