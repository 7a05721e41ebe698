package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	sourcedExample = regexp.MustCompile("(?s)<!-- from: (\\S+) -->\\s*```\\w*\n(.*?)```")
	codeBlock      = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`") // or code within a line
	link           = regexp.MustCompile(`\]\(([^):]+)\)`)          // without a colon, so not a URL
	heading        = regexp.MustCompile(`(?m)^#+ (.*)$`)
	tableRows      = regexp.MustCompile(`(?m)(^\|.*\n)+`)
	notInAnchor    = regexp.MustCompile(`[^\pL\pN _-]`)
)

// pages returns the files of the manual.
func pages(t *testing.T) []string {
	t.Helper()
	var files []string
	for _, pattern := range []string{"docs/*.md", "docs/reference/*.md", "docs/dev/*.md"} {
		found, err := filepath.Glob(pattern)
		if len(found) == 0 {
			t.Fatalf("no pages %s: %v", pattern, err)
		}
		files = append(files, found...)
	}
	return append(files, "README.md", "CONTRIBUTING.md", "sim/README.md", "examples/README.md", "CHANGELOG.md")
}

// libraryPages describe examples. Only their links are checked.
var libraryPages = []string{
	"examples/libraries/README.md",
	"examples/libraries/leaderelection/README.md",
	"examples/libraries/redislibs/README.md",
}

// readText opens the file by its absolute path. The go command does not know that TestMain has left the package's folder,
// so with a relative path it would keep a cached pass after the file has changed.
func readText(t *testing.T, file string) string {
	t.Helper()
	path, err := filepath.Abs(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// squeeze makes one space of all white space.
func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

// TestDocsExamples checks that a block after <!-- from: FILE --> stands in that file, where a test runs it.
func TestDocsExamples(t *testing.T) {
	for _, page := range pages(t) {
		for _, match := range sourcedExample.FindAllStringSubmatch(readText(t, page), -1) {
			source, example := match[1], match[2]
			if !strings.Contains(squeeze(readText(t, source)), squeeze(example)) {
				t.Errorf("%s: this example is not in %s:\n%s", page, source, example)
			}
		}
	}
}

// TestDocsLinks checks that each relative link leads to a file, and to a heading if it names one.
func TestDocsLinks(t *testing.T) {
	for _, page := range append(pages(t), libraryPages...) {
		prose := codeBlock.ReplaceAllString(readText(t, page), "")
		for _, match := range link.FindAllStringSubmatch(prose, -1) {
			file, anchor, _ := strings.Cut(match[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", page, err)
			} else if anchor != "" && !slices.Contains(anchors(readText(t, target)), anchor) {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
	}
}

// Markdown shows a row that follows a paragraph or an empty line as plain text, unless it is a table's header.
func TestDocsRowsAreInTables(t *testing.T) {
	for _, page := range pages(t) {
		for _, rows := range tableRows.FindAllString(codeBlock.ReplaceAllString(readText(t, page), "code"), -1) {
			if first, rest, _ := strings.Cut(rows, "\n"); !strings.HasPrefix(rest, "|---") {
				t.Errorf("%s: this row is outside a table: %s", page, first)
			}
		}
	}
}

func anchors(page string) (list []string) {
	for _, match := range heading.FindAllStringSubmatch(page, -1) {
		words := notInAnchor.ReplaceAllString(strings.ToLower(match[1]), "")
		list = append(list, strings.ReplaceAll(words, " ", "-"))
	}
	return list
}
