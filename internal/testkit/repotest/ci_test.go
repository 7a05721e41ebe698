package repotest

import (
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
first FAILED N s
second skipped N s
third FAILED N s
fourth passed N s`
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

func TestLongKnowsItsSteps(t *testing.T) {
	repository := machine{t: t, dir: "."}
	repository.run("bash .ci/long systems nonsense", 2, `there is no step "nonsense"`)
	repository.run("bash .ci/long -j systems", 2, "-j needs the number")
	script := readText(t, ".ci/long")
	for _, step := range strings.Fields(repository.run("bash .ci/long --list", 0, "untested_go", "examples/postgres")) {
		if !strings.Contains(script, "\n"+step+"() ") {
			repository.run("test -e "+step+"/go.mod", 0)
		}
	}
}
