package space

// A test should see the lock that its program deploys. So a setting that the test leaves open gets production's default,
// and only the TTL, which has none, is drawn. sim.Drift(clock.Percent).Factor(0.02) may give
//
//	{"ttl": "30s", "factor": "0.02", "buffer": "2ms", "give_up": "5s",
//	 "retry": {"default": true, "skips_polls": true}, "default_timeouts": true}
//
// Tests of the lock itself call VaryLock, which draws the open settings too, including ones that nobody should deploy.

import (
	"cmp"
	"time"

	"driftlock/clock"
	"driftlock/internal/lock/defaults"
	"driftlock/redlock"
	"driftlock/sim/scenario"
)

const (
	// ReadTimeout is how long a client of go-redis waits for a reply by default.
	ReadTimeout = 5 * clock.Duration(time.Second)

	// AskedTTL is the label with which a space draws the number of one of the TTLs that were given to Fit.
	AskedTTL = "ttl.asked"

	// largestFactor is the largest drift factor that VaryLock draws.
	largestFactor = "0.2"

	millisecond = clock.Duration(time.Millisecond)
	second      = clock.Duration(time.Second)
)

// A lockDraft draws the lock of one scenario.
type lockDraft struct {
	dice
	space *Space

	// onlyForSteps says that no workload will run in the scenario. A workload would not know of a drawn drift factor or minimum
	// validity, and might rely on the defaults.
	onlyForSteps bool
}

// draw returns the lock. A lock that would have no validity left gets a longer TTL.
func (d lockDraft) draw() scenario.Lock {
	l := scenario.Lock{Factor: d.factor(), TTL: d.ttl()}
	l.Buffer = d.buffer(l)
	for l.Trust(l.TTL) <= 0 && l.TTL < clock.Duration(maxTTL) { // Check has refused this for a TTL that is set
		l.TTL = min(2*l.TTL, clock.Duration(maxTTL))
	}

	if d.space.variesLock {
		l.NodeTimeout = max(millisecond, pick(d, "node_timeout", l.TTL/20, l.TTL/4, 2*l.TTL))
		l.GiveUp = min(l.NodeTimeout*pick(d, "give_up", clock.Duration(4), 1, 20), scenario.MaxSpan)
		l.Retry = scenario.Retry{Tries: pick(d, "tries", 0, 0, 0, 1, 3), Min: l.TTL / 8, Max: l.TTL / 2}
	} else {
		l.DefaultTimeouts, l.GiveUp = true, ReadTimeout
		l.Retry = scenario.Retry{Default: true, SkipsPolls: true}
	}
	if t := d.space.timeouts; t != nil {
		l.NodeTimeout, l.GiveUp = t.node, t.giveUp
	}
	if d.space.retry != nil {
		l.Retry = *d.space.retry
	}
	if d.space.variesLock && d.onlyForSteps && d.space.isFaulty() {
		l.MinValidity = pick(d, "min_validity", 0, 0, l.Trust(l.TTL)/10)
	}
	return l
}

func (d lockDraft) factor() string {
	if d.space.factor == "" && d.space.variesLock && d.onlyForSteps {
		return pick(d, "factor", defaults.Factor, defaults.Factor, "0.001", largestFactor)
	}
	return cmp.Or(d.space.factor, defaults.Factor)
}

// ttl prefers the TTL that the test has set, and then those that the code has asked for.
func (d lockDraft) ttl() clock.Duration {
	switch sp := d.space; {
	case sp.ttl != 0:
		return sp.ttl
	case len(sp.asked) > 0:
		one := sp.asked[d.Int(AskedTTL, 0, int64(len(sp.asked)-1))]
		return clock.Duration(min(max(one, time.Millisecond), maxTTL))
	case sp.service:
		return serviceTTL
	}
	// At 3 ms, the drift buffer and Redis's rounding to milliseconds matter more than the factor.
	anyTTL := d.span("ttl.any", millisecond, 60*second)
	return pick(d, "ttl", 10*second, second, 30*second, 60*second, 100*millisecond, 3*millisecond, anyTTL)
}

// buffer returns the drift buffer for a lock that has its factor and TTL.
func (d lockDraft) buffer(l scenario.Lock) clock.Duration {
	l.Buffer = clock.Duration(redlock.DefaultDriftBuffer)
	if d.space.variesLock {
		l.Buffer = pick(d, "buffer", l.Buffer, millisecond, 0)
		if l.Trust(l.TTL) <= 0 {
			l.Buffer = 0
		}
	}
	return *cmp.Or(d.space.buffer, &l.Buffer)
}

// extensionTTL returns a second TTL, with which the built-in clients extend a lock. If it is 0, they use the lock's own.
func (d lockDraft) extensionTTL(l scenario.Lock) clock.Duration {
	if d.space.workload || !d.space.isFaulty() {
		return 0
	}
	ttl := pick(d, "ttl.other", 0, 2*l.TTL, l.TTL/2)
	if l.Trust(ttl) <= l.MinValidity {
		return 0 // the lock would refuse it
	}
	return ttl
}

// StateOutageBudget gives the lock of a new scenario the production default, unless it has a budget or DefaultTimeouts.
// Call it last, because the default depends on the TTL and the node timeout.
func StateOutageBudget(l *scenario.Lock) {
	if l.Retry.Outage == 0 && !l.DefaultTimeouts {
		budget := defaults.OutageBudget(time.Duration(l.TTL), time.Duration(l.NodeTimeout))
		l.Retry.Outage = min(clock.Duration(budget), scenario.MaxSpan)
	}
}
