package space

// A test can change each generated scenario with a function of its own, which the simulator cannot look into:
//
//	sp = sp.Edit(func(sc *scenario.Scenario) {
//		sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == scenario.Pause })
//	})
//
// Shrinking and aimed faults change a scenario after the edits have run, and must respect them too. This test must not fail
// because of an aimed pause. So this file runs the edits again on the changed scenario, and looks at what they take back.

import (
	"reflect"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// edits are the functions that were given to Space.Edit, in that order.
type edits []func(*scenario.Scenario)

// apply returns a copy of a scenario after the edits. Ok is false if one panics, for example because shrinking has removed
// a machine that it changes.
func (e edits) apply(sc scenario.Scenario) (edited scenario.Scenario, ok bool) {
	defer func() { _ = recover() }()
	sc = sc.Clone()
	for _, edit := range e {
		edit(&sc)
	}
	return sc, true
}

// allowChange reports whether each field of the changed scenario is either as the edits would leave it, or as it was in the
// original. The second case is for an edit that changes a field each time it runs, for example by doubling it.
func (e edits) allowChange(changed, original scenario.Scenario) bool {
	if len(e) == 0 {
		return true
	}
	edited, ok := e.apply(changed)
	if !ok {
		return false
	}
	if edited.Lock.Retry.Outage == 0 { // an edit that replaces Retry leaves the budget to Draw
		edited.Lock.Retry.Outage = changed.Lock.Retry.Outage
	}
	now, wanted, was := fieldsOf(changed), fieldsOf(edited), fieldsOf(original)
	for i := range now {
		if !reflect.DeepEqual(now[i], wanted[i]) && !reflect.DeepEqual(now[i], was[i]) {
			return false
		}
	}
	return true
}

// fieldsOf returns the values of a scenario's fields, without the faults that an edit has appended a second time.
func fieldsOf(sc scenario.Scenario) (values []any) {
	n := &sc.Network
	sc.Faults, sc.Aimed, n.Cuts, n.Rules = distinct(sc.Faults), distinct(sc.Aimed), distinct(n.Cuts), distinct(n.Rules)
	fields := reflect.ValueOf(sc)
	for i := range fields.NumField() {
		values = append(values, fields.Field(i).Interface())
	}
	return values
}

func distinct[T any](list []T) (kept []T) {
	for _, x := range list {
		if !slices.ContainsFunc(kept, func(y T) bool { return reflect.DeepEqual(x, y) }) {
			kept = append(kept, x)
		}
	}
	return kept
}

// allowAimed reports whether the edits allow an aimed fault that is injected at some time. Most edits know nothing of aimed
// faults, so allowAimed adds the most similar ordinary fault to the scenario, and checks that the edits leave it alone.
// Asked has the classes that were given to Space.With.
func (e edits) allowAimed(sc scenario.Scenario, a scenario.Aimed, at clock.Duration, asked []string) bool {
	if len(e) == 0 {
		return true
	}
	sc = sc.Clone()
	kind := fault.Aimed(a.Kind)
	hasNoOrdinaryForm := kind.Victim == fault.Connection || kind.Victim == fault.Statement
	switch {
	case hasNoOrdinaryForm && !slices.Contains(asked, kind.Name): // the edits were written without this kind in mind
		a.Kind = fault.LostRequest
		return e.allowMessageFault(sc, a)
	case hasNoOrdinaryForm || kind.InCode():
		sc.Aimed = append(sc.Aimed, a)
		edited, _ := e.apply(sc)
		return slices.Contains(edited.Aimed, a)
	case kind.Like == "": // a lost or late message, or a late commit
		return e.allowMessageFault(sc, a)
	}

	ordinary := scenario.Fault{Kind: kind.Like, On: a.On, At: at, For: a.For}
	switch kind.Victim {
	case fault.Server:
		ordinary.On = sc.Place(0)
	case fault.Write: // the server later loses its data, back to just before the write
		ordinary = scenario.Fault{Kind: kind.Like, On: sc.Place(0), At: at + a.For, By: a.For + 1}
	}
	sc.Faults = append(sc.Faults, ordinary)
	edited, _ := e.apply(sc)
	return slices.Contains(edited.Faults, ordinary)
}

// allowMessageFault is allowAimed for a lost or late message. A scenario has three ways to say that: an aimed fault, a rule
// for one message, and a share of all messages. The edits must leave each of them alone.
func (e edits) allowMessageFault(sc scenario.Scenario, a scenario.Aimed) bool {
	isReply := fault.Aimed(a.Kind).Victim == fault.Reply
	pathIn := func(n *network.Config) *network.Path {
		if isReply {
			return &n.Reply
		}
		return &n.Request
	}
	rule := network.Rule{From: a.On, To: sc.Place(0), Nth: 1, Late: a.For, Drop: a.For == 0}
	if isReply {
		rule.From, rule.To = rule.To, rule.From
	}
	before := pathIn(&sc.Network)
	if rule.Drop {
		before.LossPPM = 1
	} else {
		before.SlowPPM, before.SlowBy = 1, a.For
	}
	sc.Network.Rules, sc.Aimed = append(sc.Network.Rules, rule), append(sc.Aimed, a)

	edited, _ := e.apply(sc)
	after := pathIn(&edited.Network)
	keepsShare := after.LossPPM >= before.LossPPM && after.SlowPPM >= before.SlowPPM && after.SlowBy >= before.SlowBy
	return keepsShare && slices.Contains(edited.Network.Rules, rule) && slices.Contains(edited.Aimed, a)
}
