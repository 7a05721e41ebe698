// Package story writes a run as text: which invariant was violated and why, who held the lock when,
// and the trace. [Unfolded] is the trace with a line for each event, in which two runs can be compared.
//
// Times are seconds of true time since the start of the run.
package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file writes the rows with which the report of a run begins: who took part, what the verdict is, and why. For
// example:
//
//	With:    client c1; Redis servers A, B, C; TTL 10s; drift factor 0.01
//	Broken:  c1 got the lock on "k" from A, B and C at 0s and trusted it until
//	         9.998s, 96ms too long: others could get it from 9.902s on.
//	Cause:   the clocks of B and C run 1 % fast, so keys expire early
//
// "Broken" has the worst violation, and each other invariant that was violated gets one row "Also". A run without a
// violation has the row "OK" instead, which says how close a holder came. If it has granted no lock, it usually shows
// nothing, and the row is "Unknown".

// Head returns the rows with which the report of a run begins: who of sc took part, the verdict, and its reasons.
// Why may be nil. So a verdict can be printed at once, and the rows of its explanation when that is ready.
func Head(h *history.History, sc scenario.Scenario, v invariants.Verdict, why *findcause.Explanation) prose.Rows {
	return append(prose.Rows{prose.RowOf("With:", Setup(h, sc, v)), VerdictRow(h, v)}, Reasons(v, why)...)
}

// VerdictRow returns the row that says whether a run has violated an invariant.
func VerdictRow(h *history.History, v invariants.Verdict) prose.Row {
	label := "OK:"
	switch {
	case !v.OK():
		label = "Broken:"
	case len(v.Leases) == 0 && invariants.RightRefusal(h) == "":
		label = "Unknown:"
	}
	return prose.RowOf(label, Headline(h, v))
}

// Setup lists the participants sc of a run, and the servers on which its code has called a fake.
func Setup(h *history.History, sc scenario.Scenario, v invariants.Verdict) string {
	roles := event.RolesOf(h)
	if len(roles.Fakes) == 0 {
		return machinesAndLock(sc, v)
	}
	sc.Nodes = slices.DeleteFunc(slices.Clone(sc.Nodes), func(n scenario.Node) bool { return !roles.IsRedis(n.Name) })
	return machinesAndLock(sc, v) + "; " + roles.FakesText()
}

// machinesAndLock lists the machines and TTLs, and the settings of package redlock's lock if that has run.
func machinesAndLock(sc scenario.Scenario, v invariants.Verdict) string {
	const mostTTLs = 6 // code may draw them at random
	clients, places := sc.Machines()
	hosts := sc.Hosts()
	clients = slices.DeleteFunc(clients, func(name string) bool { return slices.Contains(hosts, name) })
	parts := []string{several("client", clients)}
	var users []string
	hosts = nil
	for _, c := range sc.Clients {
		switch {
		case c.User:
			users = append(users, c.Name)
		case c.Store != "":
			hosts = append(hosts, c.Name+" ("+c.Store+")")
		case c.Host:
			hosts = append(hosts, c.Name)
		}
	}
	if len(users) > 0 {
		parts = append(parts, several("user", users))
	}
	if len(hosts) > 0 {
		parts = append(parts, several("host", hosts))
	}
	if len(sc.Nodes) > 0 {
		parts = append(parts, several("Redis server", places[:len(sc.Nodes)]))
	}
	if !sc.Date.IsZero() {
		parts = append(parts, "the date moved to "+sc.Date.UTC().Format(time.DateTime)+" UTC")
	}
	var ttls []string
	for _, ttl := range v.TTLs {
		ttls = append(ttls, ttl.String())
	}
	if len(ttls) > mostTTLs {
		ttls = append(ttls[:mostTTLs], "...")
	}
	if len(ttls) > 0 {
		parts = append(parts, several("TTL", ttls))
	}
	reported := slices.ContainsFunc(v.Leases, func(l invariants.Lease) bool { return !l.Inferred() })
	isAboutOtherCode := !reported && (len(v.Leases) > 0 || rules.IsService(&sc))
	if isAboutOtherCode || !v.UsesRedlock() { // the scenario does not configure the code's own lock
		return strings.Join(parts, "; ")
	}
	if len(ttls) == 0 {
		parts = append(parts, "TTL "+sc.Lock.TTL.String())
	}
	if v.OwnClocks().Drift { // the code may have set another factor, and the run does not show which
		return strings.Join(parts, "; ")
	}
	parts = append(parts, "drift factor "+sc.Lock.Factor)
	if time.Duration(sc.Lock.Buffer) != redlock.DefaultDriftBuffer {
		parts = append(parts, "drift buffer "+sc.Lock.Buffer.String())
	}
	return strings.Join(parts, "; ")
}

func several(what string, names []string) string {
	if len(names) > 1 {
		what += "s"
	}
	return what + " " + strings.Join(names, ", ")
}

// Headline returns the worst violation or, if there is none, how close it was.
func Headline(h *history.History, v invariants.Verdict) string {
	if !v.OK() {
		return v.Worst().Text + "."
	}
	l, ok := closest(v)
	if !ok {
		return cmp.Or(invariants.RightRefusal(h), "No lock was granted, so the run is inconclusive.")
	}
	text := "No invariant was violated."
	if margin, isKnown := l.DriftMargin(); isKnown && l.RanOut() {
		spare := arith.Near(int64(margin), int64(margin.Abs()))
		text += fmt.Sprintf(" The closest was %s on %q, with %v to spare.", l.Client, l.Key, spare)
	}
	return text
}

// Reasons returns the other violations, the causes, and what would have prevented them.
func Reasons(v invariants.Verdict, why *findcause.Explanation) (list prose.Rows) {
	if v.OK() {
		for _, text := range v.Warnings {
			list = append(list, prose.RowOf("Note:", text+"."))
		}
		return list
	}
	if call := v.Worst().Call; call != nil && call.Site != "" {
		list = append(list, prose.RowOf("Line:", call.Site))
	}
	reported := map[scenario.Invariant]bool{v.Worst().Invariant: true}
	if reported[scenario.TwoHolders] && len(v.Promises) == 0 { // with those, it names the promise that has ended
		reported[scenario.TrustedTooLong] = true // says the same
	}
	for _, x := range v.Violations {
		if !reported[x.Invariant] {
			reported[x.Invariant] = true
			list = append(list, prose.RowOf("Also:", x.Text+"."))
		}
	}
	return append(list, why.Rows()...)
}

// closest returns the lease with the smallest margin. Those that ran out come first, because
// only their holders have used all of their time.
func closest(v invariants.Verdict) (best invariants.Lease, ok bool) {
	for _, l := range v.Leases {
		if !ok || isCloser(l, best) {
			best, ok = l, true
		}
	}
	return best, ok
}

func isCloser(a, b invariants.Lease) bool {
	if a.RanOut() != b.RanOut() {
		return a.RanOut()
	}
	marginA, isKnownA := a.DriftMargin()
	marginB, isKnownB := b.DriftMargin()
	if a.RanOut() && isKnownA && isKnownB {
		return marginA < marginB
	}
	return a.Margin() < b.Margin()
}

// seconds writes a time. It cuts digits off instead of rounding, so that the times stay in
// order.
func seconds(ns int64, decimals int) string {
	return fmt.Sprintf("%d.%s", ns/1e9, fmt.Sprintf("%09d", ns%1e9)[:decimals])
}
