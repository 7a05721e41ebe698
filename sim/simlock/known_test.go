package simlock_test

import (
	"testing"

	"driftlock/sim/simlock"
)

func knownAdapters() map[string]simlock.Lock {
	knowing := func(lock simlock.Lock, property simlock.Property) simlock.Lock {
		lock.Known = map[simlock.Property]string{property: "a bug"}
		return lock
	}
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
		"ends-after-fault":      unpromised(idleAfterLoss),
		"ends-after-wait":       unpromised(idleAfterWait),
	}
}

func TestKnownBugNeedsNoSecondEntry(t *testing.T) {
	run{lock: "loss-known-refusal", properties: simlock.Renewal}.expect(t, true,
		"renewal known taken for the known failure of free-after-faults: a bug")
	run{lock: "overlap-known-overlap", properties: simlock.StaleHolder}.expect(t, true,
		"stale-holder known taken for the known failure of exclusion: a bug")
}

func TestKnownBugHidesNoOtherKind(t *testing.T) {
	run{lock: "loss-known-overlap", properties: simlock.Renewal}.expect(t, false, "renewal failed the lock is lost")
	run{lock: "overlap-known-refusal", properties: simlock.StaleHolder}.expect(t, false, "stale-holder failed two holders")
}

func TestLeaseMayEndEarlyOnlyAfterAFault(t *testing.T) {
	run{lock: "ends-after-fault", properties: simlock.Renewal}.expect(t, true, "renewal held")
	run{lock: "ends-after-wait", properties: simlock.Renewal}.expect(t, false, "renewal failed the lock is lost after a wait")
}
