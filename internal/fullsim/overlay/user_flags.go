package overlay

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"driftlock/internal/textio/cmdline"
)

// UserFlags returns the flags that the user has in GOFLAGS.
func (b *Build) UserFlags() []string { return strings.Fields(b.goflags) }

// CheckCoverage refuses a -coverpkg that names a package which the overlay changes. Go's cover step reads the files without
// the overlay (golang/go#73802), so the build would fail for lack of a file.
func (b *Build) CheckCoverage(typed cmdline.Arguments) error {
	flags := slices.Concat(cmdline.ParseArguments(b.UserFlags()).GoFlags("coverpkg"), typed.GoFlags("coverpkg"))
	if len(flags) == 0 {
		return nil
	}
	patterns := flags[len(flags)-1].Value
	var others []string
	changed := ""
	for pattern := range strings.SplitSeq(patterns, ",") {
		if i := slices.IndexFunc(b.changed, matcher(pattern)); i >= 0 {
			changed = cmp.Or(changed, b.changed[i])
		} else {
			others = append(others, pattern)
		}
	}
	if changed == "" {
		return nil
	}
	return fmt.Errorf("-coverpkg=%s includes %s. Full simulation changes that package, and Go cannot measure the coverage of a changed "+
		"package (golang/go#73802). Use -coverpkg=%s", patterns, changed, cmp.Or(strings.Join(others, ","), "./..."))
}

// matcher returns whether a pattern of the go command matches a package of the standard library.
func matcher(pattern string) func(path string) bool {
	if pattern == "all" || pattern == "std" {
		pattern = "..."
	}
	expression := regexp.QuoteMeta(strings.ToValidUTF8(pattern, "?"))
	if parent, found := strings.CutSuffix(expression, `/\.\.\.`); found {
		expression = parent + "(/.*)?"
	}
	return regexp.MustCompile("^" + strings.ReplaceAll(expression, `\.\.\.`, ".*") + "$").MatchString
}
