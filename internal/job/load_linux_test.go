package job

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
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

// limitAddressSpace lets the process map only so many more bytes until the test ends.
func limitAddressSpace(t *testing.T, more uint64) {
	statm, err := os.ReadFile("/proc/self/statm")
	must(t, err)
	var pages uint64
	_, err = fmt.Sscan(string(statm), &pages)
	must(t, err)
	var before syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_AS, &before))
	limit := min(before.Cur, pages*uint64(os.Getpagesize())+more)
	must(t, syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: limit, Max: before.Max}))
	t.Cleanup(func() { must(t, syscall.Setrlimit(syscall.RLIMIT_AS, &before)) })
}

func TestHugeRecordIsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "record.jsonl")
	must(t, NewRecord[emptyPlan, int](emptyPlan{}, Whole).Save(file))
	limitAddressSpace(t, 800<<20)
	_, err := Load[emptyPlan, int](file)
	must(t, err)
	for size, want := range map[int64]string{900 << 20: "its 900 MiB need about", 3 << 30: "at most 1 GiB"} {
		must(t, os.Truncate(file, size))
		if _, err := Load[emptyPlan, int](file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%d bytes: got %v, want %q", size, err, want)
		}
	}
}
