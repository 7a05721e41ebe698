package simtest_test

import (
	"testing"

	"driftlock/internal/testkit/machines"
)

func TestPassOfAFileFromAnotherPlatformShowsNoFix(t *testing.T) {
	machines.Need(t)
	d := quickDesk(t, "handle")
	d.shell("$TEST", "status 1")
	const (
		search = "FIXED=1 $TEST -test.v=false -test.short -rapid.checks=5"
		rerun  = "DRIFTLOCK_SCENARIO=" + savedSubject + " " + search
		caveat = `passes now.* But it was found with go1.9 mips, and this is go1\..* shows no fix`
	)
	d.shell(rerun, "passes now", "(?s)edited.*package.*variable.*OwnVariables", "!found with", "status 0")
	d.shell(`sed -i.old 's/"replay_test": "[^"]*"/"replay_test": "go1.9 mips"/' `+savedSubject, "status 0")
	d.shell(rerun, caveat, "status 0")
	d.shell(search, caveat, "status 0")
}
