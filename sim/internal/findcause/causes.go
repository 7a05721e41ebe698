package findcause

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// An experiment reruns a failure without some of its scenario's deviations.
type experiment struct {
	failure
	sc      scenario.Scenario            // without what began after the failure
	certain []scenario.Fault             // causes that no experiment can rule out
	results map[[sha256.Size]byte]result // by the hash of the scenario: a long run takes seconds

	faultsRun int
}

type result struct {
	at     int64
	failed bool
}

func newExperiment(f failure, sc scenario.Scenario) *experiment {
	x := &experiment{failure: f, sc: sc, certain: tookKeys(sc, f.Verdict), results: map[[sha256.Size]byte]result{}}
	past := sc.Clone()
	past.Faults = slices.DeleteFunc(past.Faults, func(g scenario.Fault) bool { return int64(g.At) > f.At })
	past.Network.Cuts = slices.DeleteFunc(past.Network.Cuts, func(c network.Cut) bool { return int64(c.At) > f.At })
	trimmed := len(past.Faults) < len(sc.Faults) || len(past.Network.Cuts) < len(sc.Network.Cuts)
	if trimmed && x.inside(past) && x.failsAboutThen(past) { // the deadline of a liveness check may depend on later faults
		x.sc = past
	}
	x.sc = x.withoutBystanders(x.thinOut(x.sc))
	return x
}

func (x *experiment) inside(sc scenario.Scenario) bool { return x.Inside == nil || x.Inside(sc) }

// overstayedLease returns the lease that was trusted for too long in the worst violation of a run, or nil.
func overstayedLease(v invariants.Verdict) *invariants.Lease {
	if v.OK() || invariants.Offender(v.Worst()) == "" {
		return nil
	}
	return cmp.Or(v.Worst().Other, v.Worst().Lease)
}

// tookKeys returns the faults with which servers have forgotten a key of the lease that was trusted for too long.
func tookKeys(sc scenario.Scenario, v invariants.Verdict) (took []scenario.Fault) {
	lease := overstayedLease(v)
	if lease == nil {
		return nil
	}
	for _, b := range v.KeyLifetimes {
		if b.Ends != invariants.Forgotten || b.Owner != lease.Owner || b.To != lease.ExclusionEnds {
			continue
		}
		n, last := &sc.Nodes[b.Node], scenario.Fault{}
		for _, f := range sc.Faults {
			if f.On == n.Name && f.Loses(n) && last.At <= f.At && int64(f.At) <= b.To {
				last = f
			}
		}
		took = append(took, last)
	}
	return took
}

// fewFaults is how many faults are tried one by one.
const fewFaults = 16

// thinOut removes runs of faults that have no effect on the failure, so that thousands take few experiments.
func (x *experiment) thinOut(sc scenario.Scenario) scenario.Scenario {
	for size := len(sc.Faults) / 2; size > 0 && len(sc.Faults) > fewFaults; size /= 2 {
		for end := len(sc.Faults); end > 0; end -= size {
			fewer := sc
			fewer.Faults = slices.Concat(sc.Faults[:max(0, end-size)], sc.Faults[end:])
			if x.mayTry(fewer) && x.failsThen(fewer) {
				sc = fewer
			}
		}
	}
	return sc
}

// withoutBystanders corrects each client's clock that has the rate of a server or a host, but no effect on the failure. Clocks
// with the same rate are one deviation, so a rival would otherwise be blamed together with the server that expires the key.
func (x *experiment) withoutBystanders(sc scenario.Scenario) scenario.Scenario {
	for i, c := range sc.Clients {
		rate := c.Clock.Rate
		isShared := slices.ContainsFunc(sc.Nodes, func(n scenario.Node) bool { return n.Clock.Rate == rate }) ||
			slices.ContainsFunc(sc.Clients, func(h scenario.Client) bool { return h.Host && h.Clock.Rate == rate })
		if c.Host || rate == (clock.Rate{}) || !isShared {
			continue
		}
		exact := sc.Clone()
		exact.Clients[i].Clock.Rate = clock.Rate{}
		if x.mayTry(exact) && x.failsThen(exact) {
			sc = exact
		}
	}
	return sc
}

// mayTry reports whether an experiment may go on from a scenario. A fault that has taken a key stays for as long as
// another on its server could stand in for it.
func (x *experiment) mayTry(sc scenario.Scenario) bool {
	missing := func(f scenario.Fault) bool {
		sameServer := func(other scenario.Fault) bool { return other.On == f.On }
		return slices.Contains(x.sc.Faults, f) && !slices.Contains(sc.Faults, f) && slices.ContainsFunc(sc.Faults, sameServer)
	}
	return !x.spent() && x.inside(sc) && !slices.ContainsFunc(x.certain, missing)
}

// maxExperiments bounds the runs for one explanation. What has not been ruled out by then counts as a cause.
const maxExperiments = 2000

// maxFaultsRun bounds the faults in all those runs together, since each experiment takes time for each fault.
const maxFaultsRun = 200_000

func (x *experiment) spent() bool {
	return len(x.results) >= maxExperiments || x.faultsRun >= maxFaultsRun
}

func (x *experiment) run(sc scenario.Scenario) result {
	hash := sha256.Sum256(sc.AppendJSON(nil))
	o, known := x.results[hash]
	if !known {
		o.at, o.failed = x.Rerun(sc)
		x.results[hash] = o
		x.faultsRun += len(sc.Faults)
	}
	return o
}

// failsThen reports whether a scenario has the failure at the very same instant.
func (x *experiment) failsThen(sc scenario.Scenario) bool {
	return x.run(sc) == result{at: x.At, failed: true}
}

// failsAboutThen reports whether a scenario has the failure, and not much later. A harmless deviation may
// shift it by one backoff and some drift. A failure after that is another one, with causes of its own.
func (x *experiment) failsAboutThen(sc scenario.Scenario) bool {
	_, backoff := sc.Lock.Retry.Pauses()
	slack := int64(backoff) + int64(sc.Lock.TTL/20)
	o := x.run(sc)
	return o.failed && o.at-slack <= x.At
}

// causes returns the deviations of sc that the failure needs. Those that have no effect on it go first, so
// that none of them can stand in for a real cause.
func (x *experiment) causes(sc scenario.Scenario) []change {
	sc = x.minimize(sc, x.failsThen)
	sc = x.minimize(sc, x.failsAboutThen)
	needed := x.untilFailure(deviations(sc))
	if x.spent() {
		return needed
	}
	fixed := slices.DeleteFunc(slices.Clone(needed), func(d change) bool { return x.inside(d.make.on(sc)) })
	free := slices.DeleteFunc(slices.Clone(needed), func(d change) bool { return has(fixed, d) })
	if faultFree := without(sc, free); len(free) > 0 && x.run(faultFree).failed {
		sc, needed = faultFree, x.untilFailure(deviations(faultFree)) // they only decide when the code fails
	}
	spare := x.spare(sc, slices.DeleteFunc(slices.Clone(needed), func(d change) bool { return d.isUsual() || !has(fixed, d) }))
	return slices.DeleteFunc(needed, func(d change) bool {
		if d.isUsual() {
			return has(fixed, d) || x.failsAboutThen(d.make.on(sc))
		}
		return has(spare, d)
	})
}

// spare returns the deviations that the space fixes and the failure does not need. It is not enough to try each alone: if
// all three servers are down, a quorum is lost without any one of the crashes, but two of them are needed. The earliest stay.
func (x *experiment) spare(sc scenario.Scenario, fixed []change) (spare []change) {
	candidates := slices.DeleteFunc(fixed, func(d change) bool { return !x.run(d.make.on(sc)).failed })
	if len(candidates) < 2 || x.run(without(sc, candidates)).failed {
		return candidates
	}
	slices.SortStableFunc(candidates, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	for _, d := range slices.Backward(candidates) {
		if smaller := without(sc, []change{d}); x.run(smaller).failed {
			sc = smaller
			spare = append(spare, d)
		}
	}
	return spare
}

// untilFailure drops the deviations that begin after the failure, for which there may have been no time to experiment.
func (x *experiment) untilFailure(all []change) []change {
	return slices.DeleteFunc(all, func(d change) bool { return int64(d.at) > x.At })
}

// minimize removes deviations, the latest first, for as long as the scenario still fails. Ordinary latency
// stays: it delays the expiry of keys, so without it fewer causes would do than the failure needed.
func (x *experiment) minimize(sc scenario.Scenario, fails func(scenario.Scenario) bool) scenario.Scenario {
	for removed := true; removed; {
		removed = false
		all := deviations(sc)
		slices.SortStableFunc(all, func(a, b change) int { return cmp.Compare(b.at, a.at) })
		for _, d := range all {
			if x.spent() {
				return sc
			}
			if gone := !has(deviations(sc), d); gone || d.isUsual() { // it may have gone with another that reads the same
				continue
			}
			if smaller := without(sc, []change{d}); x.mayTry(smaller) && fails(smaller) {
				sc, removed = smaller, true
			}
		}
	}
	return sc
}

// describe returns the text of each cause, with what would have had the same effect in its place.
func (x *experiment) describe(needed []change) []string {
	substitutes := make([]string, len(needed))
	uses := map[string]int{}
	for i, cause := range needed {
		substitutes[i] = x.substitute(cause, needed)
		uses[substitutes[i]]++
	}
	texts := make([]string, len(needed))
	for i, cause := range needed {
		texts[i] = cause.text
		// "A or D, and B or D" would say that D alone is enough, when it takes any two of the three.
		if s := substitutes[i]; s != "" && uses[s] == 1 {
			texts[i] += s + " (one of these was enough)"
		}
	}
	return texts
}

// substitute names what brings the failure about just as early without one of its causes, as ", or ...".
// A bug has no substitute, because it must be repaired anyway.
func (x *experiment) substitute(cause change, needed []change) (text string) {
	if cause.kind == lockBug || cause.isUsual() {
		return ""
	}
	sc := x.sc
	for gone := []change{cause}; !x.spent(); {
		sc = without(sc, gone)
		if o := x.run(sc); !o.failed || o.at > x.At {
			return text
		}
		gone = slices.DeleteFunc(x.causes(sc), func(c change) bool { return has(needed, c) })
		if len(gone) == 0 || x.spent() {
			return text
		}
		var names []string
		for _, g := range gone {
			names = append(names, g.text)
		}
		text += ", or " + strings.Join(names, " with ")
	}
	return text
}

// without returns the scenario without some of its deviations.
func without(sc scenario.Scenario, gone []change) scenario.Scenario {
	for {
		all := deviations(sc)
		i := slices.IndexFunc(all, func(c change) bool { return has(gone, c) })
		if i < 0 {
			return sc
		}
		sc = all[i].make.on(sc)
	}
}

func has(list []change, c change) bool {
	return slices.ContainsFunc(list, func(o change) bool { return o.text == c.text })
}

// bounded shortens the causes of an explanation that reached a bound, and says so.
func (x *experiment) bounded(causes []string) []string {
	if !x.spent() || len(causes) <= fewFaults {
		return causes
	}
	return append(causes[:fewFaults], fmt.Sprintf("%d more that were not ruled out: the search stopped after %d experiments",
		len(causes)-fewFaults, len(x.results)))
}
