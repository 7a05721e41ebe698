package invariants

import (
	"slices"
	"time"

	"driftlock/sim/scenario"
)

// twoHolders finds two clients that trusted a lock on the same key at the same time. The margin
// is the time between the two locks, which is then negative.
func twoHolders(c *Checker) {
	open := make([]*Lease, 0, 8) // the earlier leases that are still trusted
	for i := range c.leases.reported {
		late := &c.leases.reported[i]
		open = slices.DeleteFunc(open, func(early *Lease) bool { return early.TrustEnds <= late.Granted })
		for _, early := range open {
			sameLock := early.lock == late.lock // extended, or handed on to another client
			if late.TrustEnds <= late.Granted || early.grant.Key != late.grant.Key || sameLock {
				continue
			}
			until := min(early.TrustEnds, late.TrustEnds)
			both, holders := until-late.Granted, early.Client+" and "+late.Client+" both held the lock"
			if early.Client == late.Client {
				holders = early.Client + " held the lock twice"
			}
			keys := serverKeys{c.keyNames.serverKey(early), c.keyNames.serverKey(late)}
			isExcused := early.isDueToSlowClock(c.h) || early.isOverdueAt(late.Granted) || keys.differ()
			v := Violation{
				Invariant: scenario.TwoHolders, At: late.Granted, Key: late.Key, Lease: late, Other: early,
				Margin: time.Duration(late.Granted - early.TrustEnds), Excused: isExcused,
			}
			c.report(v, both,
				"%s on %q for %s%v, until %v: %s got it%s, and %s%s%s%s",
				holders, late.Key, atLeast(c.sc, until, min(early.Deadline, late.Deadline)), time.Duration(both), until,
				early.Client, grantedFrom(c, early, late.Granted, both),
				late.Client, grantedFrom(c, late, late.Granted, both),
				keys.remark(), early.overdueRemark(late.Granted))
		}
		open = append(open, late)
	}
}
