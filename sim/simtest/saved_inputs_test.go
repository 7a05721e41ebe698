package simtest_test

import (
	"bytes"
	"context"
	"maps"
	"os"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

type shard struct {
	name  string
	state *[]string
}

func init() {
	// An upload's tape is longer than tape.MostZeros. A much larger upload would trip the watchdog on a busy computer.
	const uploadSize = 128 << 10
	hasFewZeros := func(b []byte) bool { return bytes.Count(b, []byte{0}) < uploadSize/2 }
	maps.Copy(subjects, map[string]func(*testing.T){
		"upload": rejects(rapid.SliceOfN(rapid.Byte(), uploadSize, uploadSize), hasFewZeros),
		"handle": func(t *testing.T) {
			simtest.Check(t, small(), func(p *sim.Process) {
				state := []string{os.Getenv("FIXED")}
				shards := []*shard{{name: "users", state: &state}, {name: "orders", state: &state}}
				if s := simtest.Input(p, rapid.SampledFrom(shards), "shard"); s.name == "orders" && (*s.state)[0] == "" {
					p.Fatalf("planted")
				}
			})
		},
		"refusal": func(t *testing.T) {
			simtest.Check(t, sim.Service().Durable().Clients(1, 1), func(p *sim.Process) {
				rdb := simredis.Client(p, "A")
				if err := rdb.Set(p.Context(), "note", 1, 0).Err(); err != nil && os.Getenv("FIXED") != "" || os.Getenv("GONE") != "" {
					return
				}
				p.Eventually("a confirmed note is stored", func() error { return rdb.Get(context.Background(), "note").Err() })
			})
		},
		"amount": rejects(rapid.IntRange(0, 999), func(n int) bool { return n >= 500 }),
	})
}

const savedSubject = "testdata/driftlock/TestSubject.json"

func TestLargeValueIsSavedAndOpened(t *testing.T) {
	testkit.Thorough(t)
	d := newDesk(t, "upload")
	d.shell("$TEST -rapid.shrinktime=1ms; wc -c "+savedSubject, "!may not reproduce", `\b\d{4} `+savedSubject)
	d.shell("DRIFTLOCK_SCENARIO="+savedSubject+" $TEST", "failed in testdata", "Note: this cause was saved", "!Note:.*Note:", "status 1")
}

func TestFixWithAHandleIsNotStale(t *testing.T) {
	d := newDesk(t, "handle")
	d.shell("$TEST", `drew shard = shard\{name: "orders", …\}`, "status 1")
	d.shell("FIXED=1 DRIFTLOCK_SCENARIO="+savedSubject+" $TEST", "passes now", "!stale-file", "status 0")
}

// The fix refuses the request that the saved fault strikes, and so does not get to the check.
func TestFixThatAvoidsTheCheckIsNotStale(t *testing.T) {
	d := newDesk(t, "refusal")
	d.shell("$TEST", "no-recovery", "status 1")
	d.shell("FIXED=1 $TEST -test.v=false -test.short", `(?s)stays as a regression test.*searching \(`, "!stale-file", "status 0")
	d.shell("FIXED=1 DRIFTLOCK_SCENARIO="+savedSubject+" $TEST", "Other runs get there", "status 0")
	d.shell("GONE=1 $TEST -test.short", `(?s)if the search gets there.*searching \(.*\[stale-file\]`)
}

func TestEditedValueIsNamed(t *testing.T) {
	d := newDesk(t, "amount")
	d.shell("$TEST", "v = 500", "status 1")
	d.shell(`sed 's/"value": "500"/"value": "7"/' `+savedSubject+" >edited.json; $TEST -rapid.failfile=edited.json",
		`Note: .* gives 500 in place of 7 \(or that value was edited`, "status 1")
}

func TestUnshrunkFailureIsShrunkByTheNextRun(t *testing.T) {
	d := newDesk(t, "amount")
	d.shell("$TEST -rapid.shrinktime=0s", "!v = 500 ", "status 1")
	d.shell(`sed -i.old 's/"cause": {}/"cause": null/' ` + savedSubject + "; rm " + savedSubject + ".old") // as Ctrl-C leaves it
	d.shell("$TEST", "is being shrunk now", "v = 500 ", "status 1")
	d.shell("$TEST", "!being shrunk", "!found a failure", "which an earlier run has saved", "v = 500 ", "status 1")
	d.hasSaved(1)
}
