package rapidx

import (
	"flag"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const upgradeHint = "this version of rapid behaves differently: adapt flags_and_phases.go"

func TestRapidSkipIsKnown(t *testing.T) {
	var value any
	rapid.Custom(func(rt *rapid.T) bool {
		defer func() { value = recover() }()
		if rapid.Bool().Draw(rt, "unused"); value == nil {
			rt.Skip()
		}
		return true
	}).Example(1)
	if !IsSkip(value) {
		t.Errorf("Skip panics with %T; %s", value, upgradeHint)
	}
}

func TestRapidFlagsAreKnown(t *testing.T) {
	wantFlag[int](t, "checks")
	wantFlag[uint64](t, "seed")
	wantFlag[time.Duration](t, "shrinktime")
	wantFlag[string](t, "failfile")
	for _, name := range []string{"nofailfile", "v", "log"} {
		wantFlag[bool](t, name)
	}
}

func wantFlag[T any](t *testing.T, name string) {
	t.Helper()
	f := flag.Lookup("rapid." + name)
	if f == nil {
		t.Fatalf("there is no flag %s; %s", name, upgradeHint)
	}
	getter := getterOf(f)
	if getter == nil {
		t.Fatalf("the flag %s cannot be read; %s", name, upgradeHint)
	}
	if _, ok := getter.Get().(T); !ok {
		t.Errorf("the flag %s has another type; %s", name, upgradeHint)
	}
}

// A later rapid may declare a flag with flag.Func, whose value has no method Get.
func TestUnreadableFlagOfRapidIsLeftAlone(t *testing.T) {
	var flags flag.FlagSet
	var got string
	flags.Func("failfile", "", func(file string) error {
		got = file
		return nil
	})
	new(scenarioOrFailFile).replace(flags.Lookup("missing"))
	new(scenarioOrFailFile).replace(flags.Lookup("failfile"))
	if err := flags.Set("failfile", "a.json"); err != nil || got != "a.json" {
		t.Errorf("rapid gets %q; error: %v", got, err)
	}
}

// A doomedTest lets a property fail without failing the test that runs it.
type doomedTest struct {
	testing.TB
	failed bool
}

func (t *doomedTest) Errorf(string, ...any) { t.failed = true }
func (t *doomedTest) Logf(string, ...any)   {}
func (t *doomedTest) FailNow()              {}
func (t *doomedTest) Failed() bool          { return t.failed }

func TestRapidFinalCaseIsKnown(t *testing.T) {
	was := flag.Lookup("rapid.nofailfile").Value.String()
	t.Cleanup(func() { flag.Set("rapid.nofailfile", was) })
	flag.Set("rapid.nofailfile", "true")

	doomed := &doomedTest{TB: t}
	cases, finals, lastWasFinal := 0, 0, false
	rapid.Check(doomed, func(rt *rapid.T) {
		cases++
		if lastWasFinal = IsFinalCase(doomed, rt); lastWasFinal {
			finals++
		}
		if rapid.IntRange(0, 1000).Draw(rt, "n") > 10 {
			rt.Fatal("too large")
		}
	})
	if cases < 3 || finals != 1 || !lastWasFinal {
		t.Errorf("%d of %d cases count as final, the last: %v; %s", finals, cases, lastWasFinal, upgradeHint)
	}
}
