package space

import (
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

func TestServiceEndsItsFaults(t *testing.T) {
	seen := map[string]bool{}
	for _, sp := range []Space{Service(), Service().Nodes(3, 5).Clients(1, 4).TTL(time.Second), Service().Length(time.Second)} {
		for seed := range uint64(500) {
			sc := Generate(sp, seed)
			if err := sc.Check(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for _, a := range sc.Aimed {
				seen[string(a.Kind)] = true
			}
			down := map[string]bool{}
			for _, f := range sc.Faults {
				seen[f.Kind] = true
				ends := fault.Of(f.Kind).Has(fault.EndsProgram)
				seen["restart"] = seen["restart"] || ends && f.For > 0 && f.On[0] == 'c'
				if f.Kind == fault.Shutdown && f.For > 0 {
					f.For += sc.Service.Shutdown
				}
				if ends && f.For == 0 {
					down[f.On] = true
				}
				if int64(f.At+f.For) > rules.RecoveryFrom(&sc) || down[f.On] && f.On[0] != 'c' {
					t.Fatalf("seed %d: %+v reaches into the calm time", seed, f)
				}
			}
			for _, c := range sc.Network.Cuts {
				if c.For == 0 || int64(c.At+c.For) > rules.RecoveryFrom(&sc) {
					t.Fatalf("seed %d: %+v reaches into the calm time", seed, c)
				}
			}
			if len(down) == len(sc.Clients) {
				t.Fatalf("seed %d: no client survives", seed)
			}
			if sc.Lock.GiveUp > sc.Service.Recovery/4 {
				t.Fatalf("seed %d: a lost request blocks its connection for %v", seed, sc.Lock.GiveUp)
			}
			seen["start"] = seen["start"] || sc.Clients[0].Start > 0
		}
	}
	for _, kind := range append([]string{"start", fault.Crash, fault.Pause}, serviceNames...) {
		if !seen[kind] && kind != fault.LateCommit && kind != fault.StatementTimeout && kind != fault.Silence { // that needs a store
			t.Errorf("no scenario has %s", kind)
		}
	}
	if seen[fault.Suspend] || seen[fault.Silence] {
		t.Error("a suspend or a silence was not asked for")
	}
}

func TestSurvivorsAreUp(t *testing.T) {
	sp, most := Service().Clients(5, 5).With("restart").With("death").Survivors(3), 0
	for seed := range uint64(500) {
		down := map[string]bool{}
		for _, f := range Generate(sp, seed).Faults {
			if staysDown(&f) {
				down[f.On] = true
			}
		}
		most = max(most, len(down))
	}
	if most != 2 {
		t.Errorf("up to %d of 5 clients stay down, with 3 survivors", most)
	}
}

func TestLateCommits(t *testing.T) {
	isLateCommit := func(a scenario.Aimed) bool { return a.Kind == fault.LateCommit }
	for name, c := range map[string]struct {
		sp    Space
		store string
		want  bool
	}{
		"service":   {Service(), "PostgreSQL 15", true},
		"alone":     {Service().Calm().With(fault.LateCommit), "PostgreSQL 15", true},
		"no store":  {Service(), "", false},
		"calm":      {Service().Calm(), "PostgreSQL 15", false},
		"by name":   {Service().Without(fault.LateCommit), "PostgreSQL 15", false},
		"no delays": {Service().Without("slow"), "PostgreSQL 15", false},
	} {
		sp, drawn := c.sp.Hosts("db"), false
		sp.stores = map[string]string{"db": c.store}
		for seed := range uint64(100) {
			drawn = drawn || slices.ContainsFunc(Generate(sp, seed).Aimed, isLateCommit)
		}
		if admitted := sp.allowsAimed(fault.LateCommit); drawn != c.want || c.store != "" && admitted != c.want {
			t.Errorf("%s: drawn: %t, may be aimed: %t, want %t", name, drawn, admitted, c.want)
		}
	}
}

func TestStatementTimeouts(t *testing.T) {
	isTimeout := func(a scenario.Aimed) bool { return a.Kind == fault.StatementTimeout }
	for name, c := range map[string]struct {
		sp                  Space
		store               string
		isDrawn, mayBeAimed bool
	}{
		"service": {Service(), "PostgreSQL 15", false, true},
		"asked":   {Service().Calm().With(fault.StatementTimeout), "PostgreSQL 15", true, true},
		"MySQL":   {Service().With(fault.StatementTimeout), "MySQL 8", false, true},
		"calm":    {Service().Calm(), "PostgreSQL 15", false, false},
		"by name": {Service().Without(fault.StatementTimeout), "PostgreSQL 15", false, false},
		"no loss": {Service().Without("loss"), "PostgreSQL 15", false, false},
	} {
		sp := c.sp.Hosts("db")
		sp.stores = map[string]string{"db": c.store}
		isDrawn, mayBeAimed := slices.ContainsFunc(Generate(sp, 1).Aimed, isTimeout), sp.allowsAimed(fault.StatementTimeout)
		if isDrawn != c.isDrawn || mayBeAimed != c.mayBeAimed {
			t.Errorf("%s: drawn: %t, may be aimed: %t", name, isDrawn, mayBeAimed)
		}
	}
}

func TestServiceSetters(t *testing.T) {
	want := scenario.Service{Recovery: clock.Duration(time.Hour), Shutdown: clock.Duration(time.Second), SocketBuffer: 10 << 20, CloseResets: true}
	for seed := range uint64(200) {
		sc := Generate(Service().Recovery(time.Hour).ShutdownGrace(time.Second).Durable().With("crash"), seed)
		forgets := slices.ContainsFunc(sc.Nodes, func(n scenario.Node) bool { return n.Persistence != node.Always })
		if *sc.Service != want || forgets {
			t.Fatalf("seed %d: %+v, %+v", seed, sc.Service, sc.Nodes)
		}
	}
	for _, f := range Generate(Service().Calm().Pauses(5*time.Minute, 10*time.Minute), 1).Faults {
		if time.Duration(f.For) < 5*time.Minute {
			t.Errorf("%+v is too short", f)
		}
	}
	for i, sp := range []Space{Service().Recovery(0), Service().ShutdownGrace(-1), Faulty().Recovery(time.Hour), Faulty().With("reset")} {
		if sp.Check() == nil {
			t.Errorf("space %d is accepted", i)
		}
	}
}
