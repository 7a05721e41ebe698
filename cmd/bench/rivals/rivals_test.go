package rivals

import (
	"context"
	"driftlock/sim"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/simtest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/redis/go-redis/v9"
)

// quiet drops the log of go-redis, because in many scenarios a client can't connect.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func TestMain(m *testing.M) {
	redis.SetLogger(quiet{})
	os.Exit(m.Run())
}

// The rivals, with all settings as their documentation recommends.
var (
	redsyncWaits  = sim.LockedBy(Redsync())
	redsyncReturn = sim.LockedBy(Redsync(redsync.WithFailFast(true)))
	redsyncTries1 = sim.LockedBy(Redsync(redsync.WithTries(1)))
	redislockOne  = sim.LockedBy(Redislock)
)

// extends is a workload of TestBehaviours, in which c1 extends its lock by half a millisecond.
func extends(p *sim.Process) {
	l := p.Lock()
	if p.Client() == "c2" {
		p.Sleep(1500 * time.Millisecond)
	}
	token, err := l.Acquire(p.Context(), "k", 10*time.Second)
	if err != nil {
		return
	}
	p.Sleep(100 * time.Millisecond)
	if p.Client() == "c1" {
		p.Sleep(900 * time.Millisecond)
		p.Logf("extend by 500µs: %v", l.Extend(p.Context(), "k", token, 500*time.Microsecond))
		p.Sleep(2 * time.Second)
	}
	l.Release(p.Context(), "k", token)
}

// behaviours lists what the rivals did on real servers, each with the scenario file that
// reproduces it.
var behaviours = []struct {
	file  string
	lock  string
	rival sim.Option
	work  sim.Workload
	also  func(t *testing.T, h *sim.History, v *sim.Verdict) // checks what the verdict does not cover
}{
	{"orphan-after-early-return", "redsync-failfast", redsyncReturn, nil, nil},
	{"cancelled-context-keeps-keys", "redsync", redsyncWaits, nil, nil},
	{"partial-extension-kept", "redsync", redsyncWaits, nil, keptExtension},
	{"sub-millisecond-extend", "redsync", redsyncWaits, extends, toldExtended},
	{"sub-millisecond-extend", "redislock", redislockOne, extends, toldExtended},
	{"own-set-resent", "redsync", redsyncTries1, nil, resent},
}

// TestBehaviours checks that the simulator shows what real servers have shown, and that driftlock
// breaks nothing in the same scenarios.
func TestBehaviours(t *testing.T) {
	for _, c := range behaviours {
		t.Run(c.file, func(t *testing.T) {
			file := "testdata/" + c.file + ".json"
			v := simtest.Replay(t, file, c.work, simtest.InBubble(t), c.rival)
			t.Log(v.Broken(), v.Err())
			sc, err := sim.Load(file)
			if err != nil {
				t.Fatal(err)
			}
			opts := []sim.Option{simtest.InBubble(t), c.rival}
			if c.work != nil {
				opts = append(opts, sim.Do(c.work))
			}
			h, err := sim.Run(sc, opts...)
			if err != nil {
				t.Fatal(err)
			}
			if c.also != nil {
				c.also(t, h, &v)
			}
			if c.work != nil {
				return // redlock refuses a TTL under a millisecond and sends nothing
			}
			if ours, err := sim.Test(sc); err != nil || !ours.OK() {
				t.Errorf("redlock: %v, %v", ours.Err(), err)
			}
		})
	}
}

// TestScenario runs a file of testdata with the lock that fails in it, and prints each step:
//
//	DRIFTLOCK_SCENARIO=testdata/own-set-resent.json go test -v -run TestScenario .
func TestScenario(t *testing.T) {
	file := os.Getenv("DRIFTLOCK_SCENARIO")
	if file == "" {
		t.Skip("DRIFTLOCK_SCENARIO names no file")
	}
	name := strings.TrimSuffix(filepath.Base(file), ".json")
	c, _, known := breaksIn(name)
	if known {
		simtest.Check(t, sim.Faulty(), nil, c.opt)
	}
	for _, b := range behaviours {
		if b.file == name {
			known = true
			t.Run(b.lock, func(t *testing.T) { simtest.Check(t, sim.Faulty(), b.work, b.rival) })
		}
	}
	if !known {
		t.Fatalf("%s is not a file of testdata", file)
	}
}

// keptExtension checks that a node keeps a key for longer than the lock lasts, after an
// extension that failed.
func keptExtension(t *testing.T, h *sim.History, v *sim.Verdict) {
	failed := false
	for _, e := range h.All {
		failed = failed || e.Kind == history.Unextended
	}
	for _, b := range v.Blocks {
		if failed && len(v.Leases) == 1 && b.Ends == verdict.Expired && b.To-v.Leases[0].Deadline > int64(time.Second) {
			return
		}
	}
	t.Errorf("failed: %v, leases %+v, blocks %+v", failed, v.Leases, v.Blocks)
}

// toldExtended checks that the extension reported success although it deleted the keys.
func toldExtended(t *testing.T, h *sim.History, _ *sim.Verdict) {
	told, deleted := false, 0
	var at int64
	for _, e := range h.All {
		switch {
		case e.Kind == history.Noted && h.Text(e.Note) == "extend by 500µs: <nil>":
			told, at = true, e.At
		case e.Kind == history.Executed && lockop.EffectOf(e.Op, true) == lockop.Deletes && at == 0:
			deleted++
		}
	}
	if !told || deleted == 0 {
		t.Errorf("reported success: %v, keys deleted before that: %d", told, deleted)
	}
}

// resent checks that the server got the SET of one owner twice.
func resent(t *testing.T, h *sim.History, _ *sim.Verdict) {
	done := map[string]bool{}
	for _, e := range h.All {
		if e.Kind != history.Executed || !lockop.Acquires(e.Op) {
			continue
		}
		if owner := h.Text(e.Owner); done[owner] {
			return
		} else {
			done[owner] = true
		}
	}
	t.Error("no SET was sent twice")
}
