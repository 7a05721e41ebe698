package overlay

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// switches reads the number of the edit to leave out from the first variable of the environment, such as
// "E=007". Some edits run before the runtime has parsed the environment.
const switches = `package runtime

import "unsafe"

//go:linkname editIsOn
//go:nosplit
func editIsOn(n int) bool {
	v := (*[5]byte)(unsafe.Pointer(argv_index(argv, argc+1)))
	return n != int(v[2]-'0')*100+int(v[3]-'0')*10+int(v[4]-'0')
}
`

const declareSwitch = "\n//go:linkname editIsOn runtime.editIsOn\nfunc editIsOn(n int) bool\n"

// An ending is what a test does without an edit.
type ending string

const (
	passes  ending = "passes"
	fails   ending = "fails"
	crashes ending = "crashes"
	hangs   ending = "hangs"
)

// otherEndings lists the tests that can't report the lack of some edit, with the reason. Any other test must fail.
var otherEndings = map[string]ending{
	"TestSpinOnMemory":      hangs,   // the loop never yields
	"TestGlobalSignals":     hangs,   // time does not pass during the wait
	"TestMutexes":           hangs,   // a goroutine blocks on the real mutex
	"TestDiscard":           hangs,   // the discarded goroutines go on
	"TestHTTPTestServer":    hangs,   // Close waits for a server whose run has ended
	"TestSynctestWait":      hangs,   // the scheduler waits for the caller, and the caller for the scheduler
	"TestPanic":             crashes, // the panic ends the test binary
	"TestSignalToItself":    crashes, // the real process gets the signal
	"TestSignals":           crashes, // this and the following use a channel or WaitGroup across bubbles
	"TestNoFinalizers":      crashes,
	"TestLeftoverChannel":   crashes,
	"TestOwnWaitGroup":      crashes,
	"TestServerFromOutside": crashes,
}

func endingOf(ctx context.Context, output string, err error) ending {
	switch {
	case err == nil:
		return passes
	case ctx.Err() != nil:
		return hangs
	case strings.HasSuffix(output, "\nFAIL\n"):
		return fails
	}
	return crashes
}

// TestEachEditIsNeeded builds the tests of package scheduler once, with a switch on every edit.
func TestEachEditIsNeeded(t *testing.T) {
	testkit.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("the switches need Linux")
	}
	tools, version := installed(t)
	files, err := generate(tools.GOROOT, version, func(n int) string { return fmt.Sprintf("editIsOn(%d)", n) })
	must(t, err)
	for name := range files {
		if path.Base(name) == "machine_hooks.go" {
			files[name] += declareSwitch
		}
	}
	files["runtime/machine_switches.go"] = switches
	build, err := tools.build(files)
	must(t, err)
	binary := filepath.Join(t.TempDir(), "machines.test")
	succeed(t, build.Command("test", "-vet=off", "-c", "-o", binary, schedulerPackage))
	without := func(ctx context.Context, n int, test string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, binary, "-test.v", "-test.run=^"+test+"$")
		cmd.Env = []string{fmt.Sprintf("E=%03d", n), "TMPDIR=" + filepath.Dir(binary)}
		return cmd
	}

	const none = 999
	n := -1
	for _, p := range purposes(version) {
		start := time.Now()
		skipped := strings.Contains(succeed(t, without(t.Context(), none, p.test)), "--- SKIP")
		patience := 5 * time.Minute
		if otherEndings[p.test] == hangs {
			patience = time.Second + 10*time.Since(start)
		}
		for _, e := range p.edits {
			n++
			if isField := !strings.Contains(e.with, "$on"); isField {
				continue
			}
			t.Run(fmt.Sprint(n), func(t *testing.T) {
				if skipped || strings.Contains(e.at, "NumCPU") && runtime.NumCPU() == 4 {
					t.Skipf("%s, %q: makes no difference on this computer", e.file, e.at)
				}
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				out, err := without(ctx, n, p.test).CombinedOutput()
				got := endingOf(ctx, string(out), err)
				if got != fails && got != otherEndings[p.test] {
					t.Errorf("%s %s without the edit of %s at %q:\n%.2000s", p.test, got, e.file, e.at, out)
				}
			})
		}
	}
	t.Logf("%d edits", n+1)
}

func succeed(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}
