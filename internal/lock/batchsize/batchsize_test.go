package batchsize

import (
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

// A link answers n requests in latency + n·each.
type link struct {
	latency, each   time.Duration
	refuses, failed bool
}

type driver struct {
	Window
	Throughput
	now time.Duration
}

// send sends full batches, and returns the limit after each.
func (d *driver) send(l link, batches int) (limits []int) {
	for range batches {
		d.FitTimeout(d.now, 500*ms, 10*time.Second)
		d.Decay(d.now)
		b := Batch{Requests: d.Limit(), Took: l.latency + time.Duration(d.Limit())*l.each, Failed: l.failed}
		if !l.refuses && !l.failed {
			b.Costly = b.Requests
		}
		d.now += b.Took
		d.Throughput.Observe(b, d.Window.Observe(d.now, b))
		limits = append(limits, d.Limit())
	}
	return limits
}

func TestWindow(t *testing.T) {
	far, database := link{latency: 50 * ms}, link{each: 5 * ms}
	for name, c := range map[string]struct {
		Limits
		before, then link // for ten batches, and for those of want
		idle         time.Duration
		want         []int
	}{
		"a distant Redis":            {ForRedis, far, far, time.Hour, []int{256, 512, 1024, 1024}},
		"a near one":                 {ForRedis, far, link{latency: ms}, 0, []int{128, 128}},
		"a link that narrows":        {ForRedis, far, link{latency: 50 * ms, each: 2 * ms}, 0, []int{128, 128}},
		"a short idle time":          {ForRedis, far, far, time.Second, []int{512, 1024}},
		"Redis after fast errors":    {ForRedis, link{latency: ms / 5, failed: true}, far, 0, []int{256, 512, 1024}},
		"a database":                 {ForNode, database, database, time.Hour, []int{2, 4, 8, 16, 32, 40, 40}},
		"one that slows down":        {ForNode, database, link{each: 6 * ms}, 0, []int{20, 33, 33}},
		"one after cheap refusals":   {ForNode, link{each: ms / 2, refuses: true}, database, 0, []int{4, 8}},
		"one behind a failing proxy": {ForNode, database, link{latency: ms / 5, failed: true}, 0, []int{40, 40}},
		"refusals in one round trip": {ForNode, far, link{latency: 50 * ms, refuses: true}, time.Hour, []int{2, 4, 8}},
		"distant for its timeout":    {ForNode, far, link{latency: 300 * ms}, time.Hour, []int{2, 4, 8}},
	} {
		d := driver{Window: New(c.Limits)}
		d.send(c.before, 10)
		d.now += c.idle
		if got := d.send(c.then, len(c.want)); !slices.Equal(got, c.want) {
			t.Errorf("%s: limits %v, want %v", name, got, c.want)
		}
	}
}

// TestFailoverFromNearToFar: the old distance is forgotten, although every batch is full.
func TestFailoverFromNearToFar(t *testing.T) {
	d := driver{Window: New(ForRedis)}
	d.send(link{latency: ms / 5}, 10)
	if d.send(link{latency: 50 * ms}, 100); d.Limit() != 1024 {
		t.Errorf("after 5 s the limit is %d", d.Limit())
	}
}

func TestThroughput(t *testing.T) {
	d := driver{Window: New(Fixed)}
	want := func(when string, rate PerHour) {
		if d.Rate() != rate {
			t.Errorf("%s: %d an hour, want %d", when, d.Rate(), rate)
		}
	}
	small := func(took time.Duration, batches int) {
		for range batches {
			d.Throughput.Observe(Batch{Requests: 1, Took: took}, false)
		}
	}
	d.send(link{latency: time.Minute}, 1)
	want("after one stall", Unknown)
	d.send(link{latency: 50 * ms}, 20)
	d.send(link{latency: ms}, 2)
	want("after lucky batches", Rate(128, 50*ms))
	d.send(link{latency: 400 * ms}, 8)
	want("after it has slowed down", Rate(128, 400*ms))
	small(ms, 8)
	want("after small batches that were faster", Rate(1, ms))
	small(50*ms, forgetAfter-1)
	want("after slower ones", Rate(1, ms))
	small(50*ms, 1)
	want("after many of them", Unknown)
}
