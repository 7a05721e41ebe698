package repotest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	namedPage     = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
	quotedMessage = regexp.MustCompile(`(?m)^> (.*)$`)
	concatenation = regexp.MustCompile(`["` + "`" + `]\s*\+\s*["` + "`" + `]`) // of two string literals
)

// TestDocsNamedInCodeExist checks that each page that a message or a comment names exists, with its heading.
func TestDocsNamedInCodeExist(t *testing.T) {
	for _, name := range goFiles(t) {
		for _, target := range namedPage.FindAllString(readText(t, name), -1) {
			page, anchor, _ := strings.Cut(target, "#")
			if _, err := os.Stat(page); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if anchor != "" && !slices.Contains(anchors(readText(t, page)), anchor) {
				t.Errorf("%s: %s has no heading #%s", name, page, anchor)
			}
		}
	}
}

// TestDocsQuoteRealMessages checks that the code has each message that the page on troubleshooting quotes, because readers
// search the page for the text that they see.
func TestDocsQuoteRealMessages(t *testing.T) {
	const page = "docs/troubleshooting.md"
	var code strings.Builder
	for _, name := range goFiles(t) {
		if !strings.HasSuffix(name, "_test.go") {
			code.WriteString(concatenation.ReplaceAllString(readText(t, name), ""))
		}
	}
	quotes := quotedMessage.FindAllStringSubmatch(readText(t, page), -1)
	if len(quotes) == 0 {
		t.Fatalf("%s quotes no message", page)
	}
	for _, quote := range quotes {
		if !strings.Contains(code.String(), quote[1]) {
			t.Errorf("%s quotes a message that the code does not have: %s", page, quote[1])
		}
	}
}
