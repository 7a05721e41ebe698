package libraries

import (
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/example"
	"driftlock/internal/testkit/testservers"
	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

func TestMain(m *testing.M) {
	example.Long(TestGORM, TestRiverDoesEachJob)
	m.Run()
}

// requireServer fails if DRIFTLOCK_REQUIRE names a server that is missing. The examples themselves only skip.
func requireServer(t *testing.T) {
	t.Helper()
	testservers.NeedAvailable(t, testservers.Postgres, simpg.Available())
}

func TestReportOfGORMWithoutLocking(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	example.Run(t, TestGORMWithoutLocking).Fails("2 orders for one product",
		`UPDATE "products" SET .* \(gorm_test.go:\d+ from gorm_test.go:\d+\)`)
}

// Each run has thousands of statements. So this runs some scenarios, each twice.
func TestRiverRepeats(t *testing.T) {
	testkit.Long(t)
	requireServer(t)
	worked, runsWithWork := false, 0
	work := sim.Do(func(p *sim.Process) { worker(p, &worked) })
	r := sim.NewRunner(simtest.InBubble(t), work, simpg.Host(t, "db", migrateRiver))
	defer r.Close()
	space := riverSpace().Hosts("db")
	for seed := range uint64(20) {
		var hashes [2]string
		for i := range hashes {
			h, err := r.Run(sim.Generate(space, seed))
			if err != nil || len(h.Calls) == 0 || !r.Check().OK() {
				t.Fatalf("seed %d: %v; %v", seed, err, r.Check().Err())
			}
			hashes[i] = h.Hash().String()
		}
		if hashes[0] != hashes[1] {
			t.Errorf("seed %d does not repeat", seed)
		}
		if worked {
			runsWithWork++
		}
	}
	if runsWithWork < 10 { // without a job, "each job is done" holds too
		t.Errorf("a job was completed in only %d of 20 scenarios", runsWithWork)
	}
}
