package recorded

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"driftlock/internal/testkit/child"
)

// pages is held while a test rewrites a page, which other tests of its package may rewrite too.
var pages sync.Mutex

// Excerpt fails the test unless an output contains shown, which is a part of a page. Any white space counts as one space.
// Under .ci/record, the page gets the lines of the output that correspond to shown.
func Excerpt(t testing.TB, page, shown, output string) {
	t.Helper()
	if strings.Contains(squeeze(output), squeeze(shown)) {
		return
	}
	if !Rewriting() {
		Differs(t, page, "--- the page shows\n%s\n--- the output is\n%s", shown, output)
		return
	}
	pages.Lock()
	defer pages.Unlock()
	Write(t, page, strings.Replace(readPage(t, page), shown, corresponding(shown, output), 1))
}

var (
	report          = regexp.MustCompile("\n((?:.*-rapid.seed=.*\n\n)?With: (?s:.*?)\n)```")
	lineOfTest      = regexp.MustCompile(`(?m)^    \w+_test\.go:\d+: `)
	postgresVersion = regexp.MustCompile(`PostgreSQL \d+`)
)

// Report is Excerpt for the first report after a heading of a page, with its headline if the page shows that. It runs as a
// subtest, which is skipped on another platform than the manual's. The output is what child.Fails has returned, so the child
// compares nothing.
func Report(t *testing.T, page, heading, output string) {
	t.Helper()
	if child.Is() {
		return
	}
	t.Run("manual", func(t *testing.T) {
		_, section, _ := strings.Cut(readPage(t, page), "# "+heading+"\n")
		match := report.FindStringSubmatch(section)
		if match == nil {
			t.Fatalf("%s shows no report after the heading %q", page, heading)
		}
		if !isPlatform(t) {
			t.Skip("the manual's report is from amd64 and the Go of go.mod; here, goroutines run in another order")
		}
		if shownVersion := postgresVersion.FindString(match[1]); shownVersion != "" {
			output = postgresVersion.ReplaceAllLiteralString(output, shownVersion)
		}
		Excerpt(t, page, match[1], lineOfTest.ReplaceAllLiteralString(output, "        ")) // as far in as the rows below it
	})
}

// corresponding returns the lines of an output from the one that is most like the first of shown, to the one that is most
// like its last. They get the indentation of shown.
func corresponding(shown, output string) string {
	old := slices.Collect(strings.Lines(shown))
	lines := slices.Collect(strings.Lines(strings.TrimRight(output, "\n") + "\n"))
	lines = lines[mostLike(old[0], lines, 0):]
	lines = lines[:mostLike(old[len(old)-1], lines, len(old)-1)+1]

	extra := strings.Repeat(" ", max(indentation(lines[0])-indentation(old[0]), 0))
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(strings.TrimPrefix(line, extra))
	}
	return text.String()
}

var lineNumber = regexp.MustCompile(`\.go:\d+`)

// wordsOf leaves out line numbers, which any edit of an example may change.
func wordsOf(line string) []string { return strings.Fields(lineNumber.ReplaceAllString(line, ".go")) }

// mostLike returns the index of the line that has the most words in common with a model. Of several, it takes the one
// that is nearest to an expected index.
func mostLike(model string, lines []string, expected int) (best int) {
	distance := func(i int) int { return max(i-expected, expected-i) }
	wanted := wordsOf(model)
	most := 0
	for i, line := range lines {
		words := wordsOf(line)
		common := 0
		for _, word := range wanted {
			if slices.Contains(words, word) {
				common++
			}
		}
		winsTie := common == most && distance(i) < distance(best)
		if common > most || winsTie {
			best, most = i, common
		}
	}
	return best
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

func readPage(t testing.TB, page string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
