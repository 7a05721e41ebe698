package check_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// This file tests what a pass needs, and what it warns of.

func TestPassNeedsEvidenceOfWork(t *testing.T) {
	machines.Thorough(t)
	sends := func(commands ...string) sim.Workload {
		return func(p *sim.Process) {
			for _, command := range commands {
				var args []any
				server, rest, _ := strings.Cut(command, " ")
				for word := range strings.FieldsSeq(rest) {
					args = append(args, word)
				}
				simredis.Client(p, server).Do(p.Context(), args...)
			}
		}
	}
	const lacks = "called the Redis server %s, but no data command succeeded"
	sp := sim.Service().Calm().Nodes(2, 2)
	check(t, sp, 20, sends("A CLUSTER SLOTS")).isRejected(t, fmt.Sprintf(lacks, "A"), "CLUSTER: ")
	check(t, sp, 20, sends("A PING", "A INCRBY k x")).isRejected(t, fmt.Sprintf(lacks, "A"), "not an integer")
	check(t, sp, 20, sends("A SELECT 0")).isRejected(t, fmt.Sprintf(lacks, "A"))
	check(t, sp, 20, sends("A GET k", "B INCRBY k x")).isRejected(t, fmt.Sprintf(lacks, "B"))
	check(t, sp, 20, sends("A INCRBY k x"), simtest.AllowErrors("A")).isRejected(t, "failing-command", "!no-evidence")
	check(t, sp, 20, sends("A INCRBY k x"), simtest.AllowErrors("INCRBY")).passes(t, "!Warning")
	check(t, sp, 20, sends("A CLUSTER SLOTS", "A PING")).isRejected(t, "no-evidence")
	check(t, sp, 20, sends("A PING")).passes(t, "!Warning")
	check(t, sp, 20, sends("A GET k", "B SELECT 0")).passes(t, "!no-evidence")
	check(t, sp, 20, sends("A GET k", "A INCRBY k x")).isRejected(t, `INCRBY never succeeded.*\[failing-command\]`)
	check(t, sim.Tame().Calm(), 20, sends("A INCRBY k x")).isRejected(t, `no data command.*\[no-evidence\]`)
}

func TestHandlerMustRun(t *testing.T) {
	onMachines(t)
	garbles := func(p *sim.Process) {
		simredis.Client(p, "A").Get(p.Context(), "k")
		if c, err := net.Dial("tcp", "leases:80"); err == nil {
			fmt.Fprint(c, "hello")
			c.Close()
		}
	}
	check(t, sim.Service().Calm(), 20, garbles, leaseHost).isRejected(t, "called leases, but its handler never ran")
	check(t, sim.Service().Calm(), 20, garbles, leaseHost, simtest.AllowErrors("leases")).passes(t)
}

func TestWarningOfASilentWait(t *testing.T) {
	onMachines(t)
	reads := func(timeout time.Duration) result {
		return check(t, sim.Service().Calm().With("silence"), 0, func(p *sim.Process) {
			rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ReadTimeout: timeout, MaxRetries: -1})
			go rdb.Get(p.Context(), "k")
			<-p.Context().Done()
		})
	}
	reads(-1).fails(t, `silent-wait here`, `give the call "GET k"`)
	reads(time.Second).passes(t)
	reads(10 * time.Minute).passes(t) // that is longer than the usual run
}

func TestWarningOfASharedPath(t *testing.T) {
	onMachines(t)
	writes := func(name func(*sim.Process) string) sim.Workload {
		folder := filepath.Join(t.TempDir(), "state")
		return func(p *sim.Process) {
			os.MkdirAll(folder, 0o700)
			os.WriteFile(filepath.Join(folder, name(p)), nil, 0o600)
		}
	}
	check(t, sim.Service().Calm(), 0, writes(func(*sim.Process) string { return "sent" })).isRejected(t, `both used ".*sent".*shared-path`)
	check(t, sim.Service().Calm(), 0, writes((*sim.Process).Client), simtest.AllowWarnings("no-evidence")).passes(t, "!shared-path")
}

// The invariants of a known lock are checks, even if it protects no work.
func TestLockThatProtectsNothing(t *testing.T) {
	t.Parallel()
	named := func(p *sim.Process) { simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), leaseTTL) }
	ours := func(p *sim.Process) { p.Lock().TryAcquire(p.Context(), "lock", leaseTTL) }
	calm := sim.Service().Calm()
	check(t, calm, coverage.EnoughRuns, named, simtest.LockKeys("lock")).passes(t)
	check(t, calm, coverage.EnoughRuns, named).isRejected(t, `\[nothing-checked\]`)
	check(t, calm, coverage.EnoughRuns, ours).passes(t)
}

func TestCodeThatCallsTimeNowIsNotIdle(t *testing.T) {
	onMachines(t)
	check(t, oneClient(), 0, func(p *sim.Process) { _ = time.Now() }).passes(t)
	check(t, oneClient(), 0, func(p *sim.Process) { p.Sleep(time.Second) }).isRejected(t, `\[no-evidence\]`)
}

func TestPropertyThatCallsTimeNowIsNotIdle(t *testing.T) {
	onMachines(t)
	rapid.Check(t, func(rt *rapid.T) {
		sc := simtest.Scenarios(oneClient().Calm()).Draw(rt, "scenario")
		simtest.Run(t, rt, sc, func(*sim.Process) { _ = time.Now() })
	})
}

func TestCodeThatReadsItsClockIsNotIdle(t *testing.T) {
	t.Parallel()
	check(t, oneClient().Calm(), 0, func(p *sim.Process) { p.WallClock().Sleep(time.Second) }).passes(t)
	check(t, oneClient().Calm(), 0, func(p *sim.Process) { p.Sleep(time.Second) }).isRejected(t, `\[no-evidence\]`)
}
