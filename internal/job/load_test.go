package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

type emptyPlan struct{}

func (emptyPlan) Kind() Kind      { return Search }
func (emptyPlan) Check() error    { return nil }
func (emptyPlan) Command() string { return "" }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestHugeRecordIsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "record.jsonl")
	must(t, NewRecord[emptyPlan, int](emptyPlan{}, Whole).Save(file))
	_, err := Load[emptyPlan, int](file)
	must(t, err)
	must(t, os.Truncate(file, maxRecordSize+1))
	if _, err := Load[emptyPlan, int](file); err == nil || !strings.Contains(err.Error(), "at most 1 GiB") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
}
