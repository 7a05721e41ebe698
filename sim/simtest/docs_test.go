package simtest_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/recorded"
)

// varies matches what may change without making the tutorial wrong: real times, and the version of Go.
var varies = regexp.MustCompile(`\(\d+\.\d+s\)|\t\d+\.\d+s|GOTOOLCHAIN=\S+`)

// progressLine appears in the first build.
var progressLine = regexp.MustCompile(`(?m)^driftlock: .*\n`)

// TestDocs follows docs/tutorial.md. It writes the files that the page shows, applies its diffs, and compares what the
// commands print with the page.
func TestDocs(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t)
	testkit.Unix(t)
	t.Parallel()
	const page = "../../docs/tutorial.md"
	m := &module{t, t.TempDir()}
	m.begin("wallet")
	doc, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(string(doc), "```")
	for i := 1; i < len(blocks); i += 2 {
		language, body, _ := strings.Cut(blocks[i], "\n")
		first, rest, _ := strings.Cut(body, "\n")
		switch command, isCommand := strings.CutPrefix(first, "$ "); {
		case language == "go":
			m.write(strings.TrimPrefix(first, "// "), body) // with its name, so that line numbers are the reader's
		case language == "diff":
			m.patch(body)
		case isCommand:
			out, _ := m.command("sh", "-c", command).CombinedOutput()
			out = progressLine.ReplaceAll(out, nil)
			if varies.ReplaceAllString(string(out), "…") == varies.ReplaceAllString(rest, "…") {
				continue
			}
			blocks[i] = "\n" + first + "\n" + string(out)
			if !recorded.Rewriting() {
				recorded.Differs(t, page, "--- %s prints\n%s--- the page shows\n%s", command, out, rest)
			}
		}
	}
	if recorded.Rewriting() {
		recorded.Write(t, page, strings.Join(blocks, "```"))
	}
}

// TestGuideToTesting runs the first test of docs/testing.md with the go-redis that the install gives. The module of the
// examples has a newer one, whose timeouts differ.
func TestGuideToTesting(t *testing.T) {
	machines.Exclude(t)
	testkit.Thorough(t)
	t.Parallel()
	m := &module{t, t.TempDir()}
	m.begin("profiles")
	page, err := filepath.Abs("../../docs/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(m.read(page), "```go\n")
	code, _, _ = strings.Cut(code, "```")
	run := func(code string) string {
		m.write("profiles_test.go", code)
		out, _ := m.command("go", "test", "-vet=off", "-v", "-rapid.nofailfile").CombinedOutput()
		return string(out)
	}

	child.Match(t, run(code), "--- PASS: TestProfiles")
	recorded.Report(t, page, "Read a failure", run(strings.Replace(code, "maxRetries = -1", "maxRetries = 3", 1)))
}

// patch applies a diff without context. Each file begins with "--- NAME", and "@@" parts its hunks.
func (m *module) patch(diff string) {
	m.Helper()
	for _, part := range strings.Split("\n"+diff, "\n--- ")[1:] {
		file, hunks, _ := strings.Cut(part, "\n")
		text := m.read(file)
		for hunk := range strings.SplitSeq(hunks, "\n@@\n") {
			removed, added := linesWith("-", hunk), linesWith("+", hunk)
			if strings.Count(text, removed) != 1 {
				m.Fatalf("%s does not have these lines once:\n%s", file, removed)
			}
			text = strings.Replace(text, removed, added, 1)
		}
		m.write(file, text)
	}
}

// linesWith returns the lines of a hunk that begin with a sign, without it.
func linesWith(sign, hunk string) (lines string) {
	for line := range strings.SplitSeq(hunk, "\n") {
		if rest, ok := strings.CutPrefix(line, sign); ok {
			lines += rest + "\n"
		}
	}
	return lines
}
