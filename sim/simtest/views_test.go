package simtest_test

import (
	"os"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// setsTooShort needs its key for 3 s, and sets it for 2 s unless FIXED is set. With MOVED, the same call is on another line.
func setsTooShort(p *sim.Process) {
	rdb, ttl := simredis.Client(p, "A"), 2*time.Second
	if os.Getenv("FIXED") != "" {
		ttl = time.Hour
	}
	if os.Getenv("MOVED") == "" {
		rdb.Set(p.Context(), "k", "v", ttl)
	} else {
		rdb.SetArgs(p.Context(), "k", "v", redis.SetArgs{TTL: ttl})
	}
	p.Sleep(3 * time.Second)
	if rdb.Get(p.Context(), "k").Err() == redis.Nil {
		p.Fatalf("the key is gone")
	}
}

func init() {
	space := sim.Service().Calm().Clients(1, 1)
	subjects["short key"] = func(t *testing.T) { simtest.Check(t, space, setsTooShort) }
	subjects["short key in a file"] = func(t *testing.T) { simtest.Replay(t, savedSubject, setsTooShort) }
	subjects["property that fails the test"] = func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), func(*sim.Process) { t.Error("wrong") })
		})
	}
	subjects["short key in a property"] = func(t *testing.T) {
		rapid.Check(t, func(rt *rapid.T) {
			simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), setsTooShort)
		})
	}
}

const (
	shortSearch = "$TEST -test.v=false -test.short -rapid.checks=5"
	shortRerun  = "XDG_CACHE_HOME=$PWD DRIFTLOCK_SCENARIO=" + savedSubject + " " + shortSearch
)

// afterShortKey runs a test for Check and for Run, each of which has saved the failure of setsTooShort.
func afterShortKey(t *testing.T, test func(desk)) {
	t.Parallel()
	for _, subject := range []string{"short key", "short key in a property"} {
		t.Run(subject, func(t *testing.T) {
			d := quickDesk(t, subject)
			d.shell(shortSearch+" -driftlock.text=found.txt", "Trace: found.txt", "Cause:", "!saved with the file", "status 1")
			test(d)
		})
	}
}

func TestTraceForDiff(t *testing.T) {
	machines.Thorough(t)
	afterShortKey(t, func(d desk) {
		d.shell(shortRerun+" -driftlock.text=a.txt", "Trace: a.txt", "!c1 FAILS", "status 1")
		d.shell("MOVED=1 "+shortRerun+" -driftlock.text=b.txt", "status 1")
		d.shell("diff a.txt b.txt && diff a.txt found.txt", "status 0")

		d.shell("FIXED=1 "+shortRerun+" -driftlock.text=b.txt", "Trace: b.txt", "status 0")
		d.shell("diff a.txt b.txt", `^\S+ < \S+ c1 to A: SET k v (?i:ex) 2 `, "< result c1 failed", "> result no failure")
		d.shell("FIXED=1 SUBJECT='short key in a file' $TEST -driftlock.text=all/ && diff b.txt all/TestSubject.txt", "status 0")

		d.shell("echo mine >notes.txt; FIXED=1 "+shortRerun+" -driftlock.text=notes.txt", "is not the trace of a run", "status 1")
		d.shell("cat notes.txt", "^mine status")
		d.shell("FIXED=1 "+shortSearch+" -driftlock.text=c.txt", "no single run", "status 0")
	})
}

func TestRerunShowsWhatWasAskedFor(t *testing.T) {
	machines.Thorough(t)
	afterShortKey(t, func(d desk) {
		const moment, trace = "At true time 1s", `#\d+ \S+ c1 to A`
		d.shell(shortRerun, trace, "this cause was saved with the file", `!"nodes"`, "status 1",
			`Debug: .* Moment: .* -driftlock.at=3\S*s Replay: DRIFTLOCK_SCENARIO=`) // this folder has no tool replay
		d.shell(shortRerun+" -driftlock.at=1s", "the key is gone.*"+moment, "!Cause:", "!"+trace, "status 1")
		d.shell(shortRerun+" -driftlock.at=1s -driftlock.trace", moment, trace, "status 1")
		d.shell("FIXED=1 "+shortRerun+" -driftlock.at=1s", moment, "!"+trace, "status 0")
		d.shell("FIXED=1 "+shortRerun, "with plain go test", "!version of the code", "!other draws", "status 0")

		d.shell(`sed 's/"seed": [0-9]*/"seed": 77/' `+savedSubject+" >edited.json", "status 0")
		d.shell("DRIFTLOCK_SCENARIO=edited.json "+shortSearch, "its cause is not known", "!Cause:", "status 1")

		d.shell(`sed -i.old '/"about"/d' `+savedSubject, "status 0") // as "replay run --set" does
		d.shell("FIXED=1 "+shortRerun, "!passes now", "status 0")
	})
}

func TestRerunOfAPropertyThatFailsThroughT(t *testing.T) {
	d := quickDesk(t, "property that fails the test")
	d.shell(shortSearch, "status 1")
	d.shell(shortRerun+" -driftlock.text=a.txt", "failed the test in "+savedSubject, "Trace: a.txt", "status 1")
	d.hasSaved(1)
}

func TestPassOfAFileFoundWithoutMachinesShowsNoFix(t *testing.T) {
	machines.Need(t)
	afterShortKey(t, func(d desk) {
		d.shell("FIXED=1 "+shortRerun, "!was found with", "status 0")
		d.shell(`sed -i.old 's/"replay_test": "[^"]*"/"replay_test": ""/' `+savedSubject, "status 0")
		d.shell("FIXED=1 "+shortRerun, "was found in basic simulation.* shows no fix", "status 0")
	})
}
