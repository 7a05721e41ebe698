package pages_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/webtest"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
)

const lease = 2 * time.Second

// countWithoutLock loses an update, because both clients read the counter before either writes it.
func countWithoutLock(p *sim.Process) {
	rdb, ctx := simredis.Client(p, "A"), p.Context()
	n, _ := rdb.Get(ctx, "visits").Int()
	p.Sleep(time.Second)
	if before, err := rdb.Do(ctx, "getset", "visits", n+1).Int(); err == nil && before != n {
		p.Fatalf("the counter went from %d to %d", before, n+1)
	}
}

type (
	request struct{}
	grant   struct{}
)

// leadTooLong lets c1 lead for twice as long as its peers have promised.
func leadTooLong(p *sim.Process) {
	box := sim.OpenMailbox[any](p, "election")
	if p.Client() == "c1" {
		box.Send("c2", request{})
		box.Send("c3", request{})
	}
	for grants := 0; grants < 2; {
		from, message, err := box.Receive(p.Context())
		if err != nil {
			return
		}
		switch message.(type) {
		case request:
			p.Promises("leader", from, p.WallClock().Now().Add(lease))
			box.Send(from, grant{})
		case grant:
			grants++
		}
	}
	defer p.Critical("leader")()
	p.Sleep(2 * lease)
}

// holdKey works under a key in Redis, and stops so long before its TTL ends.
func holdKey(p *sim.Process, allowance time.Duration) {
	ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), lease-allowance)
	defer cancel()
	if simredis.Client(p, "A").SetNX(ctx, "lock", p.Name(), lease).Val() && ctx.Err() == nil {
		defer p.Critical("work")()
		<-ctx.Done()
	}
}

func TestPagesOfTestsInBrowser(t *testing.T) {
	if child.Is() {
		t.Run("calls", func(t *testing.T) { simtest.Check(t, sim.Service().Nodes(1, 1).Clients(2, 2), countWithoutLock) })
		t.Run("peers", func(t *testing.T) { simtest.Check(t, sim.Service().Nodes(0, 0).Clients(3, 3).TTL(lease), leadTooLong) })
		return
	}
	webtest.RunFiles(t, func(dir string) {
		writeFailures(t, dir)
		writeMargins(t, filepath.Join(dir, "margins"))
	}, "testdata/pages.test.js")
}

// writeFailures runs the failing tests in a new process, with the flag that their reports suggest.
func writeFailures(t *testing.T, dir string) {
	t.Helper()
	cmd := child.Command(t)
	cmd.Args, cmd.Dir = append(cmd.Args, "-driftlock.html="+dir), dir
	out, _ := cmd.CombinedOutput() // the tests fail
	for _, name := range []string{"calls", "peers"} {
		page := filepath.Join(dir, t.Name()+"-"+name+".html")
		if err := os.Rename(page, filepath.Join(dir, name+".html")); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

func writeMargins(t *testing.T, dir string) {
	t.Helper()
	allowance := tune.Vary("allowance", 10*time.Millisecond, 100*time.Millisecond)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{allowance, tune.Drifts(200*clock.PPM, 1*clock.Percent)},
		Workload: func(p *sim.Process, s tune.Setting) { holdKey(p, allowance.In(s)) },
		Options:  []sim.Option{simtest.InBubble(t)},
	}.Margins(t.Context(), sim.Service().Nodes(1, 1).Clients(2, 2).Durable().TTL(lease))
	if err != nil {
		t.Fatal(err)
	}
	if err := tune.Save(dir, result); err != nil {
		t.Fatal(err)
	}
}
