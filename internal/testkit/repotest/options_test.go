package repotest

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const optionsPage = "docs/reference/options.md"

// productSource returns the Go source below a folder that users run: no tests, examples or tools of ours.
func productSource(t *testing.T, folder string) string {
	t.Helper()
	var source strings.Builder
	err := fs.WalkDir(os.DirFS("."), folder, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata", slices.Contains([]string{"examples", "cmd/bench", "internal/testkit"}, path):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
			source.WriteString(readText(t, path))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return source.String()
}

// found returns what the group of a pattern matches in a text.
func found(pattern, text string) (names []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	return names
}

func wantSameNames(t *testing.T, what string, listed, inCode []string) {
	t.Helper()
	inCode = slices.Compact(slices.Sorted(slices.Values(inCode)))
	if slices.Sort(listed); !slices.Equal(listed, inCode) {
		t.Errorf("%s has the %s\n%v\nbut the code has\n%v", optionsPage, what, listed, inCode)
	}
}

func TestDocsListEachVariableAndFlag(t *testing.T) {
	source := productSource(t, ".")
	variables, flags := found(`"(DRIFTLOCK_[A-Z_]+)"`, source), found(`Flag = "(driftlock\.\w+)"`, source)
	for _, name := range found(`new(?:Setting|Switch)\("(\w+)"`, source) {
		variables, flags = append(variables, "DRIFTLOCK_"+strings.ToUpper(name)), append(flags, "driftlock."+name)
	}
	page := readText(t, optionsPage)
	wantSameNames(t, "variables", found("`(DRIFTLOCK_\\w+)`", page), variables)
	wantSameNames(t, "flags", found("`-(driftlock\\.\\w+)`", page), flags)
}

func TestDocsListEachOption(t *testing.T) {
	options := found(`(?m)^func ([A-Z]\w*)\(.*\) sim\.Option \{`, productSource(t, "sim/simtest"))
	wantSameNames(t, "options", found("`([A-Z]\\w*)\\(", readText(t, optionsPage)), options)
}
