package replay

import (
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

func TestDebugInfoIsKeptForDebuggers(t *testing.T) {
	testkit.Thorough(t)
	compileRuntime := regexp.MustCompile(`compile.* -p runtime .*`)
	for _, c := range []struct {
		goflags, flag string
		kept          bool
	}{
		{"", "-v", false},
		{"", "-c", true},
		{"", "-exec=gdb", true},
		{"", "-gcflags=all=-N -l", true},
		{"-gcflags=all=-N", "-v", true},
	} {
		t.Setenv("GOFLAGS", c.goflags)
		var out strings.Builder
		execute([]string{"test", "-a", "-n", "-vet=off", c.flag, "unicode/utf16"}, &out, &out)
		command := compileRuntime.FindString(out.String())
		if command == "" || strings.Contains(command, "-dwarf=false") == c.kept {
			t.Errorf("%+v: the runtime is compiled by %q", c, command)
		}
	}
}
