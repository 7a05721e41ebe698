package scheduler

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
	_ "unsafe" // for linkname
)

func TestReadings(t *testing.T) {
	simulate(t, 1, func() {
		now := time.Now()
		equal(t, "wall", now.UTC().Format(time.DateTime), "2000-01-01 01:00:00")
		_, mono, _ := strings.Cut(now.String(), " m=")
		equal(t, "monotonic", mono, "+946684800.000000000")
	})
}

func TestTimers(t *testing.T) {
	const d = 10 * time.Second
	for name, wait := range map[string]func(){
		"Sleep": func() { time.Sleep(d) },
		"After": func() { equal(t, "age of the time sent", time.Since(<-time.After(d)), 0) },
		"Reset": func() {
			timer := time.NewTimer(math.MaxInt64)
			timer.Reset(d)
			<-timer.C
		},
		"Ticker": func() {
			ticker := time.NewTicker(d / 10)
			time.Sleep(d / 2) // all ticks but one are dropped
			for range 6 {
				<-ticker.C
			}
		},
		"context": func() {
			ctx, cancel := context.WithTimeout(context.Background(), d)
			defer cancel()
			<-ctx.Done()
		},
	} {
		for _, percent := range []int64{50, 200} {
			c := computer{percent: percent}
			equal(t, name, c.run(t, func() {
				time.Sleep(time.Minute) // the clock is far from true time now
				start, trueStart := time.Now(), trueNow()
				wait()
				equal(t, name+" on the machine", time.Since(start), d)
				equal(t, name+" in true time", trueNow()-trueStart, d*100/time.Duration(percent))
			}), nil)
		}
	}
}

func TestWithMonotonic(t *testing.T) {
	simulate(t, 1, func() {
		plain := time.Date(2000, 1, 1, 0, 0, 5, 7, time.FixedZone("mine", 0))
		equal(t, "without the reading", WithMonotonic(plain, 0).Round(0), plain)
		equal(t, "time until then", time.Until(WithMonotonic(plain, 0)), 5*time.Second+7)
	})
}

//go:linkname linkedNow time.now
func linkedNow() (sec int64, nsec int32, mono int64)

//go:linkname linkedNanotime runtime.nanotime
func linkedNanotime() int64

func TestLinknamedClocks(t *testing.T) {
	simulate(t, 1, func() {
		before := linkedNanotime()
		time.Sleep(time.Minute)
		sec, _, _ := linkedNow()
		equal(t, "time.now", sec, time.Now().Unix())
		equal(t, "runtime.nanotime", time.Duration(linkedNanotime()-before), time.Minute)
	})
}

func TestLongTimers(t *testing.T) {
	c := &computer{percent: 100}
	var pending []bool
	if err := c.run(t, func() {
		time.NewTimer(time.Minute)
		time.NewTimer(2 * time.Hour).Stop()
		time.AfterFunc(2*time.Hour, func() {})
		defer time.NewTimer(4 * time.Hour).Stop()
		time.Sleep(3 * time.Hour)
		for _, isPending := range c.timers {
			pending = append(pending, isPending())
		}
	}); err != nil {
		t.Fatal(err)
	}
	equal(t, "pending", fmt.Sprint(pending), "[false false true false]")
}
