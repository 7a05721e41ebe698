package simlock_test

import (
	"testing"

	"driftlock/sim/simlock"
)

func knowing(lock simlock.Lock, property simlock.Property) simlock.Lock {
	lock.Known = map[simlock.Property]string{property: "a bug"}
	return lock
}

func knownAdapters() map[string]simlock.Lock {
	unpromised := func(m mistake) simlock.Lock {
		lock := small(m)
		lock.SurvivesFailedRenewal = false
		return lock
	}
	return map[string]simlock.Lock{
		"loss-known-refusal":    knowing(small(loadsScriptOnce), simlock.FreeAfterFaults),
		"loss-known-overlap":    knowing(small(loadsScriptOnce), simlock.Exclusion),
		"overlap-known-overlap": knowing(renewingWith(missingKeyAgrees), simlock.Exclusion),
		"overlap-known-refusal": knowing(renewingWith(missingKeyAgrees), simlock.FreeAfterFaults),
		"overlap-known-leak":    knowing(withWatchdog(slowReleaseStops), simlock.NoLeak),
		"overlap-known-tokens":  knowing(withWatchdog(slowReleaseStops), simlock.Fencing),
		"stale-known-waiting":   knowing(withWatchdog(staleReleaseStops), simlock.Waiting),
		"refusal-known":         knowing(withWatchdog(errorKeepsClient), simlock.FreeAfterFaults),
		"refusal-hides-overlap": knowing(withWatchdog(blocksAndStops), simlock.FreeAfterFaults),
		"inherits-known":        knowing(owned(inheritsKey), simlock.Exclusion),
		"ends-after-fault":      unpromised(idleAfterLoss),
		"ends-after-wait":       unpromised(idleAfterWait),
	}
}

func TestKnownBugNeedsNoSecondEntry(t *testing.T) {
	run{lock: "loss-known-refusal", properties: simlock.Renewal}.expect(t, true,
		"renewal known taken for the known failure of free-after-faults: a bug")
	run{lock: "overlap-known-overlap", properties: simlock.StaleHolder}.expect(t, true,
		"stale-holder known taken for the known failure of exclusion: a bug")
	run{lock: "inherits-known", properties: simlock.Renewal}.expect(t, true,
		"renewal known taken for the known failure of exclusion: a bug")
}

func TestKnownBugHidesNoOtherKind(t *testing.T) {
	run{lock: "loss-known-overlap", properties: simlock.Renewal}.expect(t, false, "renewal failed the lock is lost")
	run{lock: "overlap-known-refusal", properties: simlock.StaleHolder}.expect(t, false, "stale-holder failed two holders")
}

func TestUnrelatedEntryDoesNotExcuseTwoHolders(t *testing.T) {
	const unexplained = "failed two holders .* no entry of Known explains two holders"
	r := livesOf("overlap-known-leak", 1)
	r.folder = t.TempDir()
	r.expect(t, false, "lives "+unexplained)
	r.expect(t, false, "which an earlier run has saved")
	livesOf("overlap-known-tokens", 1).expect(t, false, "lives failed two holders")
	run{lock: "stale-known-waiting", properties: simlock.StaleHolder}.expect(t, false, "stale-holder "+unexplained)
}

func TestExcusedFailureHidesNoTwoHolders(t *testing.T) {
	livesOf("refusal-known", 1).expect(t, true, "lives known taken for the known failure of free-after-faults; "+stillRefused)

	r := livesOf("refusal-hides-overlap", 1)
	r.folder = t.TempDir()
	r.expect(t, false, "a known failure: .*"+stillRefused, "lives failed two holders")
	t.Setenv("DRIFTLOCK_SCENARIO", "testdata/driftlock/TestChild/lives.json")
	r.expect(t, false, "two holders while leases begin and end")
}

func TestLeaseMayEndEarlyOnlyAfterAFault(t *testing.T) {
	run{lock: "ends-after-fault", properties: simlock.Renewal}.expect(t, true, "renewal held")
	run{lock: "ends-after-wait", properties: simlock.Renewal}.expect(t, false, "renewal failed the lock is lost after a wait")
}
