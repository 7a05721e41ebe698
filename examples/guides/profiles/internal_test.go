package profiles

import (
	"os"
	"strings"
	"testing"

	"driftlock/internal/testkit/example"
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

// The page's report is from the go-redis of the install: see TestGuideToTesting in sim/simtest.
func TestWithRetriesFails(t *testing.T) { example.Run(t, TestWithRetries).Fails("but could only be") }
