package verdict

import (
	"time"

	"driftlock/sim/scenario"
)

// Slack returns the smallest margin that the leases would have had if none had been released; ok is
// false if there are none.
//
// Deprecated: Use [Verdict.Margin], which judges what happened.
func (v Verdict) Slack() (least time.Duration, ok bool) {
	type lock struct{ key, owner string }
	blocks := map[lock][]Block{}
	for _, b := range v.Blocks {
		if b.Ends == Freed {
			b.To = b.lapse
		}
		of := lock{b.Key, b.Owner}
		blocks[of] = append(blocks[of], b)
	}
	for i, l := range v.Leases {
		if slack := l.slack(blocks[lock{l.Key, l.Owner}]); i == 0 || slack < least {
			least = slack
		}
	}
	return least, len(v.Leases) > 0
}

// slack returns for how long after the deadline these blocks keep others out.
func (l Lease) slack(blocks []Block) time.Duration {
	if l.mustBlock == 0 {
		return 0
	}
	for at := l.Granted; ; {
		blocking, next := 0, int64(scenario.Never)
		for _, b := range blocks {
			if b.From <= at && at < b.To {
				blocking++
				next = min(next, b.To)
			}
		}
		if blocking < l.mustBlock {
			return time.Duration(at - l.Deadline)
		}
		at = next
	}
}
