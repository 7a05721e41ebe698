package profiles

import (
	"os"
	"strings"
	"testing"

	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/recorded"
)

const page = "../../../docs/testing.md"

func TestPageShowsTheWholeFile(t *testing.T) {
	source, err := os.ReadFile("profiles_test.go")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "```go\n"+string(source)+"```") {
		t.Errorf("%s does not show profiles_test.go as it is", page)
	}
}

func TestReportOfWithRetries(t *testing.T) {
	out := example.Run(t, TestWithRetries).Fails("but could only be")
	recorded.Report(t, page, "Read a failure", out)
}
