package simtest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/textio/cmdline"
)

// TestDelveStopsAtTheStruckCall debugs testdata/debugged, in an ordinary build and on machines.
func TestDelveStopsAtTheStruckCall(t *testing.T) {
	testkit.Long(t)
	machines.Exclude(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells whether a debugger is attached")
	}
	folder := t.TempDir()
	binary := filepath.Join(folder, "debugged.test")
	build := func(args ...string) {
		cmd := exec.Command("go", args...)
		cmd.Env = append(os.Environ(), "GOBIN="+folder)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	run := func(at string, command ...string) string {
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Env = append(os.Environ(), cmdline.BreakVariable+"="+at, "XDG_CONFIG_HOME="+t.TempDir(), "TERM=dumb",
			cmdline.ScenarioVariable+"=testdata/debugged/late.json")
		cmd.Stdin = strings.NewReader("continue\nstack\ngoroutines -l -with label machine=c2\ncontinue\nexit\n")
		out, _ := cmd.CombinedOutput() // the test in it fails
		return oneLine(string(out))
	}
	build("install", "github.com/go-delve/delve/cmd/dlv@v1.27.2")
	delve := []string{filepath.Join(folder, "dlv"), "exec", "--allow-non-terminal-interactive", binary}
	for name, tool := range map[string][]string{"plain": {"test"}, "machines": {"run", "driftlock/cmd/replay", "test"}} {
		t.Run(name, func(t *testing.T) {
			build(append(tool, "-vet=off", "-c", "-o", binary, "./testdata/debugged")...)
			alone := run("fault", binary)
			step := regexp.MustCompile(`#(\d+) \S+ c2 to A: GET price`).FindStringSubmatch(alone)
			if step == nil {
				t.Fatalf("without a debugger, want the trace:\n%s", alone)
			}
			mustMatch(t, run("fault", delve...), `debugged\.pay .*\* Goroutine [^"]*"machine":"c2".* too slow`)
			mustMatch(t, run(step[1], delve...), `debugged\.lookUp .* too slow`)
			mustMatch(t, run("soon", binary), `must be "fault", or the number of a step`)
		})
	}
}
