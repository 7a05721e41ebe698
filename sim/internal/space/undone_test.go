package space

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"driftlock/clock"

	"pgregory.net/rapid"
)

// A call is one of a space's methods with its argument.
type call struct {
	method, class string
	isZero        bool // it asks for what Calm does
	apply         func(Space) Space
}

var callsThatUndo = []call{
	{"Calm", "", false, Space.Calm},
	{"Drift", "", false, func(sp Space) Space { return sp.Drift(clock.PPM) }},
	{"Drift", "", true, func(sp Space) Space { return sp.Drift(0) }},
	{"Skew", "", false, func(sp Space) Space { return sp.Skew(time.Second) }},
	{"Skew", "", true, func(sp Space) Space { return sp.Skew(0) }},
	{"Offsets", "", false, func(sp Space) Space { return sp.Offsets(time.Second) }},
	{"Offsets", "", true, func(sp Space) Space { return sp.Offsets(0) }},
	{"Latency", "", false, func(sp Space) Space { return sp.Latency(1, 2) }},
	{"Loss", "", false, func(sp Space) Space { return sp.Loss(0.1) }},
	{"Loss", "", true, func(sp Space) Space { return sp.Loss(0) }},
	{"Pauses", "", false, func(sp Space) Space { return sp.Pauses(1, 2) }},
	{"Pauses", "", true, func(sp Space) Space { return sp.Pauses(0, 0) }},
	{"With", "step", false, func(sp Space) Space { return sp.With("step") }},
	{"With", "crash", false, func(sp Space) Space { return sp.With("crash") }},
}

// undoneBy returns the first of the later calls that undoes c, or "" if none does or if c is made again.
func (c call) undoneBy(later []call) string {
	if slices.ContainsFunc(later, func(l call) bool { return l.method == c.method && l.class == c.class }) {
		return ""
	}
	rival := map[string]string{"Skew": "Offsets", "Offsets": "Skew"}[c.method]
	i := slices.IndexFunc(later, func(l call) bool { return l.method == "Calm" || l.method == rival })
	if i < 0 || c.isZero && later[i].method == "Calm" {
		return ""
	}
	return later[i].method
}

func TestUndoneCalls(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		calls := rapid.SliceOfN(rapid.SampledFrom(callsThatUndo), 0, 8).Draw(rt, "calls")
		sp, want := Service(), []Undone{}
		for i, c := range calls {
			sp = c.apply(sp)
			if by := c.undoneBy(calls[i+1:]); by != "" && c.method != "Calm" {
				want = append(want, Undone{Method: c.method, Class: c.class, By: by})
			}
		}
		got := sp.Settings().Undone
		isMissing := func(call Undone) bool { return !slices.Contains(got, call) }
		if len(got) != len(want) || slices.ContainsFunc(want, isMissing) {
			rt.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestCallThatIsMadeAgainLeavesNoTrace(t *testing.T) {
	for _, c := range callsThatUndo {
		if !reflect.DeepEqual(c.apply(c.apply(Service()).Calm()), c.apply(Service().Calm())) {
			t.Errorf("the spaces with %s differ", c.method)
		}
	}
	if undone := Service().With("step").Without("step").Calm().Settings().Undone; undone != nil {
		t.Errorf("the test has taken back %v itself", undone)
	}
}
