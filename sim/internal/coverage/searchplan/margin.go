package searchplan

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/scenario"
)

// MeasuringLatency is the latency of messages in a measurement. Latency hides drift, and this one hides less than the
// precision, although a first connection takes some twenty messages. With none, code that retries at once would let no
// time pass.
const MeasuringLatency = clock.Duration(10 * time.Microsecond)

// A Margin is the time from the last moment at which a holder works to the first at which a rival can.
type Margin struct {
	Is    clock.Duration `json:"is,omitzero"`
	Lease clock.Duration `json:"lease,omitzero"` // from the cut until the rival begins

	In     scenario.Scenario `json:"in,omitzero"` // with the latest holder and the earliest rival
	Holder int               `json:"holder,omitzero"`
	Ending scenario.Fault    `json:"ending,omitzero"` // of a grantor, if that fault ends the lease

	Work      string `json:"work,omitzero"`
	Unfenced  bool   `json:"unfenced,omitzero"`   // some of the work has no fencing token
	FromReply bool   `json:"from_reply,omitzero"` // the lease ends later for the holder if a reply is late

	// IsPromised says that the verdict has calculated Is from the promises of voters, with the blackouts of the space.
	IsPromised bool `json:"promised,omitzero"`

	// LacksDeadline is true if no pause has stopped the holder. Is then only says how long its work happens to take.
	LacksDeadline bool `json:"lacks_deadline,omitzero"`

	// NeedsPause is for how long the holder of brief work must be paused to meet its rival, or else 0. The file
	// brief.go of package margin says which work is brief.
	NeedsPause clock.Duration `json:"needs_pause,omitzero"`

	// GaveUp says that the search stopped adding up late replies, so a shorter pause than NeedsPause may be enough.
	GaveUp bool `json:"gave_up,omitzero"`

	// FollowsRenewal says that the holder has renewed the lease which was measured.
	FollowsRenewal bool `json:"follows_renewal,omitzero"`

	// EndsLease says that a rival gets in at once after the request at which the holder was cut off, as after a release.
	EndsLease bool `json:"ends_lease,omitzero"`

	// RivalWait is the part of Is for which the rival has the lease and does not work yet. With MayWaitLess, no trial could
	// show whether that wait is fixed, and it counts from the rival's last request.
	RivalWait   clock.Duration `json:"rival_wait,omitzero"`
	MayWaitLess bool           `json:"may_wait_less,omitzero"`

	ByReplies clock.Duration `json:"by_replies,omitzero"` // how much late replies have taken from the margin
	IsRefuted bool           `json:"refuted,omitzero"`    // the refuter has lowered the figure, so the true one may be lower still

	// Without machines, a deadline that is kept with package time ignores the holder's slow clock. UntriedDrift is what that clock
	// would take from such a margin. FollowsClock is true if the deadline was seen to follow it.
	UntriedDrift clock.Duration `json:"untried_drift,omitzero"`
	FollowsClock bool           `json:"follows_clock,omitzero"`

	// DrawnTTL is the TTL with which the margin was measured, if the code draws its TTL. Otherwise it is 0.
	DrawnTTL clock.Duration `json:"drawn_ttl,omitzero"`

	// If the lock is of package redlock, these are its TTL, and its drift factor in parts per billion.
	OwnTTL    clock.Duration `json:"own_ttl,omitzero"`
	OwnFactor int64          `json:"own_factor_ppb,omitzero"`
}

// Rounded returns the margin to about the precision with which it was measured.
func (m *Margin) Rounded() time.Duration { return m.Round(m.Is) }

// Round rounds a time that was measured together with the margin.
func (m *Margin) Round(d clock.Duration) time.Duration {
	unit := min(time.Millisecond, time.Duration(arith.LastDigit(int64(m.Lease), 3)))
	if m.IsPromised { // it is exact, so a small figure keeps three digits
		unit = min(unit, max(time.Microsecond, time.Duration(arith.LastDigit(int64(d), 3))))
	}
	return time.Duration(d).Round(unit)
}

// IsByLuck reports whether the figure is no margin, because it is positive only for want of a pause. The margin may be nil.
func (m *Margin) IsByLuck() bool { return m != nil && m.LacksDeadline && m.Rounded() >= 0 }

// MaxRenewals is how many distinct renewals of a piece of work are measured. Each costs as many trials as the grant, and
// one beyond the cap leaves the work without a margin.
const MaxRenewals = 12
