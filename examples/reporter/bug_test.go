package main

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// To see the report: FAIL=1 go tool replay test -run TestBug -rapid.nofailfile
func TestBug(t *testing.T) {
	if os.Getenv("FAIL") != "" {
		oneReportADay(t)
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestBug$", "-rapid.seed=1", "-rapid.nofailfile")
	cmd.Env = append(os.Environ(), "FAIL=1")
	report, err := cmd.CombinedOutput()
	want := regexp.MustCompile(`(?s)the report of \S+ was sent twice.*Cause: `)
	if err == nil || !want.Match(report) {
		t.Errorf("want a failure that matches %q, got:\n%s", want, report)
	}
}
