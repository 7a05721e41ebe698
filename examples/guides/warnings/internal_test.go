package warnings

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/example"
)

var (
	testFunction = regexp.MustCompile(`(?m)^func Test(\w+)`)
	word         = regexp.MustCompile(`[A-Z][a-z]*`)
)

// Each test must print the warning after which it is named, or fail in a run by that name.
func TestEachGetsItsWarning(t *testing.T) {
	testkit.Long(t)
	source, err := os.ReadFile("warnings_test.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
		name := match[1]
		warning := strings.ToLower(strings.Join(word.FindAllString(name, -1), "-"))
		t.Run(warning, func(t *testing.T) {
			result := example.RunNamed(t, "Test"+name, "-rapid.checks=20", "-rapid.shrinktime=1ms")
			child.Match(t, result.Output, `\[`+warning+`[]:]|: `+warning+` in `)
		})
	}
}
