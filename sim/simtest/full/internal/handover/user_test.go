//go:build linux || darwin

package handover

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// A user runs commands in a copy of testdata/user. The path of that module lets it import our internal packages.
type user struct {
	t   *testing.T
	dir string
}

// setUp writes a go.mod without a tool line, and two versions of a dependency. Go caches no result that rests on a new file.
const setUp = `cp "$root/go.mod" "$root/go.sum" .
for v in v1 v2; do
	mkdir $v
	echo 'module example.invalid/dependency' > $v/go.mod
	echo "package dependency; const Version = \"$v\"" > $v/dependency.go
done
go mod edit -module=driftlock/sim/user -droptool=driftlock/cmd/replay -require=driftlock@v0.0.0 -replace="driftlock=$root" \
	-require=example.invalid/dependency@v0.0.0 -replace=example.invalid/dependency=./v1
sed 's,=> ./v1,=> ./v2,' go.mod > alt.mod
cp go.sum alt.sum
find . -exec touch -t 202001010000 {} +`

func newUser(t *testing.T) user {
	t.Parallel()
	u := user{t, t.TempDir()}
	if err := os.CopyFS(u.dir, os.DirFS("testdata/user")); err != nil {
		t.Fatal(err)
	}
	u.passes(setUp)
	return u
}

func (u user) passes(script string, texts ...string) string {
	u.t.Helper()
	return u.run(script, true, texts)
}

func (u user) fails(script string, texts ...string) string {
	u.t.Helper()
	return u.run(script, false, texts)
}

// run checks that a script prints each text, but none of those that begin with "!".
func (u user) run(script string, passes bool, texts []string) string {
	u.t.Helper()
	root, _ := filepath.Abs("../../../../..")
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = u.dir
	cmd.Env = append(cmd.Environ(), "root="+root, "GOPROXY=off", "GOWORK=", "RAPID_SEED=1",
		"GOFLAGS=-vet=off -buildvcs=false")
	out, err := cmd.CombinedOutput()
	isRight := passes == (err == nil)
	for _, text := range texts {
		text, isBanned := strings.CutPrefix(text, "!")
		isRight = isRight && strings.Contains(string(out), text) != isBanned
	}
	if !isRight {
		u.t.Errorf("%s: %v, want %q\n%s", script, err, texts, out)
	}
	return string(out)
}

// command returns the command that follows a label in some output.
func (u user) command(output, label string) string {
	u.t.Helper()
	found := regexp.MustCompile(label + `:\s+(.*)`).FindStringSubmatch(output)
	if found == nil {
		u.t.Fatalf("no command follows %q:\n%s", label, output)
	}
	return found[1]
}

func TestBuildIsRepeated(t *testing.T) {
	testkit.Long(t)
	u := newUser(t)
	u.passes("go test -v ./probe", "machines=true dependency=v1 stamp=none tag=none")
	u.passes("go test -v ./probe", "(cached)")
	u.passes("go test -C probe -json", `"Action":"pass","Package":"driftlock/sim/user/probe","Test":"TestProbe"`, "machines=true")
	u.passes("go test -v probe/probe.go probe/probe_test.go", "machines=true")

	const flagged = "machines=true dependency=v2 stamp=x tag=extra"
	out := u.passes("go test -v -tags extra -modfile alt.mod -ldflags '-X driftlock/sim/user/probe.stamp=x' -gcflags=-l ./probe ./early", flagged)
	u.passes(u.command(out, "Rerun")+" -v", flagged)
	u.passes(`GOFLAGS="$GOFLAGS -tags=extra -modfile=alt.mod -ldflags=-X=driftlock/sim/user/probe.stamp=x" go test -v ./probe`, flagged)
	u.passes("go test -v -coverprofile c.out -covermode count -coverpkg ./... ./probe; cat c.out", "machines=true", "75.0%", "mode: count", "early.go")

	u.passes("go work init . v2; go test -v ./probe; rm go.work", "machines=true dependency=v2")
	u.passes("rm -r lease; go mod vendor; cp v2/*.go vendor/example.invalid/dependency; go test -v ./probe", "machines=true dependency=v2")
	u.passes("go test -v -mod=readonly ./probe", "machines=true dependency=v1")
	out = u.passes("go test -v -bench . ./probe", "machines=false")
	u.passes(u.command(out, "in its module")+" -v", "machines=true dependency=v2")
}

func TestRaceIsKept(t *testing.T) {
	testkit.Long(t)
	newUser(t).passes("go test -v -race ./probe", "machines=true", "tag=race", "driftlock/sim/user/probe -race")
}

func TestVerdicts(t *testing.T) {
	testkit.Thorough(t)
	u := newUser(t)
	u.passes("go mod edit -module=example.invalid/user") // code below driftlock/sim is the simulator's, and is never preempted
	// On a busy machine, the first build may take over half of the default timeout.
	const safe = "go test -timeout 1h -run Safe ./lease"
	u.passes(safe, "!(cached)")
	u.passes(safe, "(cached)")
	u.passes("RAPID_SEED=2 "+safe, "!(cached)")

	out := u.fails("go test -run 'Tight|NoDeadline' ./lease", "two-holders", "-9ms", "[no-deadline:export]", "a warning fails the test")
	u.fails(u.command(out, "Replay"), "two-holders in testdata")
	u.fails("RAPID_SHRINKTIME=0s go test -run 'ThroughT|ContextOfT' ./lease", "pass p in place of t", "t.Context() outlasts")

	out = u.fails("go test -run Preempted ./lease", "sent 2 times")
	u.fails(u.command(out, "Replay")+" -gcflags=-l", "failed in testdata", "!near")
}

func TestRefusal(t *testing.T) {
	testkit.Thorough(t)
	u := newUser(t)
	refused := []string{"FAIL: TestSafe", "PASS: TestOrdinary", "!the workload runs"}
	u.fails("echo {} > o.json; go test -v -overlay o.json -o moved.test ./lease", append(refused, "takes only one")...)
	out := u.fails("./moved.test -test.v -test.paniconexit0", append(refused, "has not started this binary")...)
	u.passes(u.command(out, "in its module")+" -run Safe -v", "PASS: TestSafe")

	u.passes("DRIFTLOCK_CACHE=/dev/null go test -v ./probe", "machines=false", "set DRIFTLOCK_CACHE")
	u.passes("go test -v ./probe", "machines=true", "!(cached)")
}

func TestProgramIsLeftAlone(t *testing.T) {
	testkit.Thorough(t)
	const program = `package main
import (_ "driftlock/sim/simtest/full"; "driftlock/internal/runtimehook"; "driftlock/sim/internal/goruntime/fullmode")
func main() { println("machines", runtimehook.Enabled(), "refused", fullmode.Refusal != nil) }`
	newUser(t).passes("echo '"+program+"' > main.go; go run .", "machines false refused false")
}

func TestResultOfEditedSourceIsNotCached(t *testing.T) {
	testkit.Thorough(t)
	u := newUser(t)
	u.passes("cp v1/dependency.go saved; EDIT=1 go test -v ./probe", "dependency=edited")
	u.passes("mv saved v1/dependency.go; go test -v ./probe", "dependency=v1")
	u.passes("go test -v ./probe", "(cached)")
}

func TestBenchmarksOfGOFLAGSKeepTheRuntime(t *testing.T) {
	testkit.Thorough(t)
	newUser(t).passes(`GOFLAGS="$GOFLAGS -bench=." go test -v ./probe`, "machines=false", "-bench keeps")
}
