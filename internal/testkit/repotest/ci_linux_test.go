package repotest

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestLongGoesOnAndEndsWithATable(t *testing.T) {
	const script = `. .ci/steps.sh
		unset GITHUB_ACTIONS
		broken() { false; echo "this line must not run"; }
		attempt first broken
		attempt second skip "not here"
		attempt third not_empty echo "ok  x  0.1s [no tests to run]"
		attempt fourth not_empty echo fine
		table`
	const want = `== first

== second
skipped: not here

== third
ok  x  0.1s [no tests to run]

== fourth
fine

== 2 of 4 steps failed, in N s
first FAILED N s, processor N s
second skipped N s, processor N s
third FAILED N s, processor N s
fourth passed N s, processor N s`
	out := machine{t: t, dir: "."}.run(script, 1)
	if got := regexp.MustCompile(`\d+ s\b`).ReplaceAllString(out, "N s"); squeeze(got) != squeeze(want) {
		t.Errorf("got\n%s\nwant\n%s", out, want)
	}
}

// The first two steps end only if they run at once, and the third fails unless one of them has ended.
func TestLongRunsStepsSideBySide(t *testing.T) {
	const script = `. .ci/steps.sh
		mkfifo "$scratch/pipe"
		send() { echo "sent"; timeout 60 cp /dev/null "$scratch/pipe"; }
		receive() { timeout 60 cat "$scratch/pipe"; false; }
		attempt_beside 2 first send
		attempt_beside 2 second receive
		attempt_beside 2 third test -s "$scratch/rows"
		table`
	out := machine{t: t, dir: "."}.run(script, 1, "== first\nsent\n", "1 of 3 steps failed")
	for _, row := range []string{"first passed", "second FAILED", "third passed"} {
		if !strings.Contains(squeeze(out), row) {
			t.Errorf("the table lacks %q:\n%s", row, out)
		}
	}
}

func TestLongMissesNoStepThatWasKilled(t *testing.T) {
	const script = `. .ci/steps.sh
		attempt first true
		attempt() { kill -KILL $BASHPID; }
		attempt_beside 2 second true
		table`
	machine{t: t, dir: "."}.run(script, 1, "1 of 2 steps failed")
}

func TestScriptsKnowTheirSteps(t *testing.T) {
	repository := machine{t: t, dir: "."}
	for _, script := range []string{".ci/run", ".ci/long"} {
		repository.run("bash "+script+" machines nonsense", 2, `there is no step "nonsense"`)
		repository.run("bash "+script+" -j machines", 2, "-j needs the number")
		for _, step := range strings.Fields(repository.run("bash "+script+" --list", 0, "machines", "examples/postgres")) {
			function, _, _ := strings.Cut(step, ":")
			if !strings.Contains(readText(t, script), "\n"+function+"() ") {
				repository.run("test -e "+step+"/go.mod", 0)
			}
		}
	}
}

func TestOnlyChosenStepsRun(t *testing.T) {
	const script = `. .ci/steps.sh
		steps() { printf '%s\n' false greet:you examples; }
		greet() { echo "hello $1"; }
		test_module() { echo "testing $1"; }
		`
	repository := machine{t: t, dir: "."}
	repository.run(script+"choose greet:you examples; attempt_chosen", 0, "hello you", "testing examples", "0 of 2 steps")
	repository.run(script+"choose -j 2; attempt_chosen", 1, "1 of 3 steps failed")
}

// The copy has the files of one clone and no others. A second script leaves it alone while it is in use.
func TestStepsRunInOneCleanFolder(t *testing.T) {
	if _, err := exec.LookPath("flock"); err != nil {
		t.Skip(err)
	}
	const script = `for clone in a b; do
			mkdir -p "$TOP/$clone/.ci"
			cp .ci/steps.sh "$TOP/$clone/.ci"
			touch "$TOP/$clone/of-$clone"
		done
		enter() { . "$TOP/$1/.ci/steps.sh"; enter_copy; }
		show() { echo "$1: ${PWD##*/} has" *; }
		(enter a; (enter b; show second); show first)
		(enter b; show third)`
	top := t.TempDir()
	here := machine{t, ".", []string{"TOP=" + top, "XDG_CACHE_HOME=" + top + "/cache"}}
	here.run(script, 0, "first: tree has of-a", "second: b has of-b", "third: tree has of-b")
}
