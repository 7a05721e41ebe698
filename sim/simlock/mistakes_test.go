package simlock_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simredis"
)

func ourLock(servers int) simlock.Lock {
	return simlock.Lock{
		Open: openRedlock, Servers: servers, TTL: 2 * time.Second,
		Waits: true, AutoRenews: true, SurvivesFailedRenewal: true, SurvivesMinority: servers >= 3,
	}
}

func openRedlock(p *sim.Process, ttl time.Duration) (simlock.Client, error) {
	var nodes []redlock.Node
	for _, client := range simredis.Clients(p) {
		nodes = append(nodes, redlock.RedisNode(client))
	}
	lock, err := redlock.New(nodes)
	return simlock.Client{Close: func() { lock.Close() }, Do: func(ctx context.Context, work func(context.Context)) error {
		return redlock.Do(ctx, lock, "job", ttl, func(held context.Context, _ redlock.Token) error {
			work(held)
			return nil
		})
	}}, err
}

// TestChild runs the suite for the other tests, on the adapter or the mistake that the variable LOCK names.
func TestChild(t *testing.T) {
	name := os.Getenv("LOCK")
	if name == "" {
		return
	}
	named := adapters()
	maps.Copy(named, unusualAdapters())
	maps.Copy(named, quorumAdapters())
	maps.Copy(named, knownAdapters())
	maps.Copy(named, notedAdapters())
	maps.Copy(named, watchdogAdapters())
	maps.Copy(named, adaptersForMessages())
	maps.Copy(named, fencingAdapters())
	maps.Copy(named, ownerAdapters())
	lock, isNamed := named[name]
	if !isNamed {
		lock = small(mistake(name))
	}
	simlock.Test(t, lock)
}

// A run is a process with TestChild.
type run struct {
	lock       string
	properties simlock.Property // a pattern; "" means all
	seed       int
	folder     string // in which it saves failures
	flags      []string
}

// expect checks the result and the output, in which any white space is one space. A pattern after "!" must not match.
func (r run) expect(t *testing.T, passes bool, patterns ...string) {
	t.Helper()
	machines.Need(t)
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "-test.v", "-test.run=^TestChild$/^("+string(r.properties)+")", fmt.Sprint("-rapid.seed=", max(r.seed, 1)))
	cmd.Args = append(cmd.Args, r.flags...)
	cmd.Env = append(os.Environ(), "LOCK="+r.lock, testkit.ShrinkTime)
	if cmd.Dir = r.folder; r.folder == "" {
		cmd.Dir = t.TempDir()
	}
	out, err := cmd.CombinedOutput()
	if (err == nil) != passes {
		t.Fatalf("seed %d: want a pass: %v, got %v:\n%s", r.seed, passes, err, out)
	}
	text := strings.Join(strings.Fields(string(out)), " ")
	for _, pattern := range append(patterns, "!"+foreignAdvice) {
		expression, isBanned := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(expression).MatchString(text) == isBanned {
			t.Errorf("seed %d: want output that matches %q, got:\n%s", r.seed, pattern, out)
		}
	}
	t.Log("processor time:", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
}

var mistakes = []struct {
	mistake  mistake
	property simlock.Property
	detail   string // in the table
}{
	{neverGrants, simlock.FreeAfterRelease, "a free lock is refused without a fault: no connection"},
	{keepsKey, simlock.FreeAfterRelease, "a free lock is refused after the client's own release"},
	{revivesKey, simlock.FreeAfterRelease, "a free lock is refused after a call that met its release"},
	{wrongUnit, simlock.FreeAfterCrash, "the lock is still refused 40s after its holder's crash"},
	{refusalKeepsSlot, simlock.FreeAfterRefusals, "a free lock is refused to a client that was refused 128 times"},
	{reentrant, simlock.Contention, "two holders without a fault"},
	{neverRenews, simlock.Renewal, "the lock is lost without a fault"},
	{idleAfterWait, simlock.Renewal, "the lock is lost after a wait"},
	{idleAfterLoss, simlock.Renewal, "the lock is lost after the loss of an earlier lease"},
	{idleAfterErrors, simlock.Renewal, "the lock is lost after an outage"},
	{loadsScriptOnce, simlock.Renewal, "the lock is lost after each server has restarted"},
	{wholeSeconds, simlock.FractionalTTL, "two holders with a TTL of"},
	{stopsAtOneError, simlock.FailedRenewal, "the lock is lost after one failed renewal"},
	{blindRelease, simlock.StaleHolder, "two holders after the release of a lease that was lost"},
	{blindRenewal, simlock.StaleHolder, "the lock is still refused .* while c1 renews"},
	{releaseHangs, simlock.StaleHolder, "the run did not reach its end"},
	{oversleeps, simlock.Cancellation, "a call still waits for the lock 100ms after"},
	{givesUp, simlock.Waiting, "a call gives up after 12s, although its context lasts 1m20s"},
	{hidesOwnLimit, simlock.Waiting, "a call returns no error after 1m.* c1 still holds .* has no deadline"},
	{renewsAfterLoss, simlock.NoLeak, "goroutine-leak: 3 goroutines of c1 .* Cause: c1 was paused"},
	{leaksPerLease, simlock.NoLeak, "goroutine-leak"},
	{leaksPerWait, simlock.NoLeak, "goroutine-leak"},
	{noAllowance, simlock.Margin, `-\d+ms or less; the holder must stop at least 110ms earlier`},
	{renewalFromReply, simlock.Margin, `-\S+ or less; count the lease from before the request`},
	{silentLoss, simlock.LossNoticed, "two-holders. Cause: .* set NoticesWithin"},
	{lateNotice, simlock.LossNoticed, "two-holders. Cause: "},
	{tokenFromClock, simlock.Exclusion, "two-holders"},
	{tokenReused, simlock.Exclusion, "two-holders. Cause: .* late"},
	{tokenPerCall, simlock.Exclusion, "two-holders. Cause: .* late"},
	{errorKeepsSlot, simlock.FreeAfterFaults, "no-recovery. Cause: "},
}

func findMistakes(t *testing.T, seed int) {
	for _, m := range mistakes {
		t.Run(string(m.mistake), func(t *testing.T) {
			run{lock: string(m.mistake), properties: m.property, seed: seed}.expect(t, false, string(m.property)+" failed "+m.detail)
		})
	}
}

func TestMistakes(t *testing.T) { findMistakes(t, 1) }

func TestMistakesWithOtherSeeds(t *testing.T) {
	testkit.Long(t)
	findMistakes(t, 2)
	findMistakes(t, 3)
}

const allHeld = `(minority-down not promised |` +
	`\S+ held (\d+ planned faults were left out |\d\S+ or less; for clocks .*? of 0.01 )?){17}`

func TestCorrectLock(t *testing.T) {
	run{lock: string(none), flags: []string{"-test.short"}}.expect(t, true, allHeld,
		`exclusion held \d+ planned faults were left out .* without -short`)
}

func TestCorrectLocksWithTenSeeds(t *testing.T) {
	testkit.Long(t)
	for seed := 1; seed <= 10; seed++ {
		for _, lock := range []string{string(none), "redlock"} {
			t.Run(fmt.Sprint(lock, "-", seed), func(t *testing.T) { run{lock: lock, seed: seed}.expect(t, true, allHeld) })
		}
	}
}

func TestReportNamesTheValueOfARefusedAttempt(t *testing.T) {
	run{lock: string(tokenPerCall), properties: simlock.Exclusion}.expect(t, false,
		`Writes: .* sent at .* Value: the grant to c2 at \S+ stored the same value as c2's refused attempt`)
}
