package redlock_test

import (
	"bytes"
	"log"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"

	"pgregory.net/rapid"
)

// safetyLevels has settings of each option that affects safety, from the least safe to the safest. Nil is the default.
var safetyLevels = []struct {
	name   string
	levels []redlock.Option
}{
	{"WithClockDriftFactor", []redlock.Option{
		redlock.WithClockDriftFactor(0), redlock.WithClockDriftFactor(0.005), nil, redlock.WithClockDriftFactor(0.21),
	}},
	{"WithClockDriftBuffer", []redlock.Option{
		redlock.WithClockDriftBuffer(0), redlock.WithClockDriftBuffer(ms), nil, redlock.WithClockDriftBuffer(50 * ms),
	}},
	{"WithMinValidity", []redlock.Option{nil, redlock.WithMinValidity(ms), redlock.WithMinValidity(time.Second)}},
	{"WithFencing", []redlock.Option{nil, redlock.WithFencing()}},
	{"WithRunIDCheck", []redlock.Option{nil, redlock.WithRunIDCheck()}},
}

// TestIgnoredSafetyOptionsAreNamed: the warning names exactly the options that a single lock has at a safer level, and
// it comes once. The test is not parallel, because the default logger writes to that of package log.
func TestIgnoredSafetyOptionsAreNamed(t *testing.T) {
	var written bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&written)
	clients := newClients(t, addresses(startServers(t, 2)))
	rapid.Check(t, func(rt *rapid.T) {
		singles := [][]redlock.Option{{redlock.WithTurns()}, {redlock.WithNodeTimeout(time.Second)}}
		var whole []redlock.Option
		var want []string
		for _, option := range safetyLevels {
			level := rapid.IntRange(0, len(option.levels)-1)
			wholeLevel := level.Draw(rt, option.name+" of the distributed lock")
			whole = append(whole, option.levels[wholeLevel])
			for i := range singles {
				singleLevel := level.Draw(rt, option.name+" of a single lock")
				singles[i] = append(singles[i], option.levels[singleLevel])
				if option.levels[singleLevel] != nil && singleLevel > wholeLevel {
					want = append(want, option.name)
				}
			}
		}
		redlock.ForgetWarnings()
		written.Reset()
		locks := []*redlock.Lock{redlock.NewLock(clients[0], singles[0]...), redlock.NewLock(clients[1], singles[1]...)}
		for range 2 {
			wantError(t, redlock.NewDistributedLock(locks, whole...).Err())
		}
		_, named, _ := strings.Cut(written.String(), "pass them to NewDistributedLock options=")
		if strings.Trim(named, "[]\"\n") != strings.Join(slices.Compact(want), " ") {
			rt.Fatalf("the log has %q, want one warning of %q", written.String(), want)
		}
	})
}

// TestEachDistinctWarningIsLogged: a warning of one option does not use up that of another.
func TestEachDistinctWarningIsLogged(t *testing.T) {
	var written bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&written)
	redlock.ForgetWarnings()
	client := newClient(t, startServers(t, 1)[0].Addr)
	for _, option := range []redlock.Option{redlock.WithFencing(), redlock.WithRunIDCheck(), redlock.WithFencing()} {
		redlock.NewDistributedLock([]*redlock.Lock{redlock.NewLock(client, option)})
	}
	if strings.Count(written.String(), "WARN lock ignores options") != 2 {
		t.Errorf("the log has %q, want two warnings", written.String())
	}
}
