package check_test

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
)

// A pager has a deadline of 8 s for its lease. But go-redis ignores that deadline while it waits up to 3 s for a reply.
type pager struct {
	ttl         time.Duration
	pages       int           // the number of requests in the work
	nap         time.Duration // after each request
	onRealClock bool          // the deadline is kept with package time
}

func (w pager) run(p *sim.Process) {
	timer := p.Clock()
	if w.onRealClock {
		timer = clockwork.NewRealClock()
	}
	ctx, cancel := clock.WithTimeout(p.Context(), timer, 8*time.Second)
	defer cancel()
	rdb := timelyClient(p)
	if !rdb.SetNX(ctx, "lock", p.Name(), w.ttl).Val() || ctx.Err() != nil {
		return
	}
	defer p.Critical("export")()
	for range w.pages {
		if rdb.Incr(ctx, "pages").Err() != nil || clock.Sleep(ctx, p.Clock(), w.nap) != nil || ctx.Err() != nil {
			return
		}
	}
}

// With clocks that are 0.5 % off, a key of 12 s expires at 11.94 s. The deadline is at 8.04 s, so a request that is
// sent just before the deadline lasts until 11.04 s, or 11.06 s in full simulation, where its timeout drifts too. Three
// requests can only last until 9 s.
func TestMarginCountsARequestThatIgnoresTheDeadline(t *testing.T) {
	thorough(t)
	const ttl = 12 * time.Second
	untilTimeout := `90\dms`
	if simtest.OnMachines() {
		untilTimeout = `88\dms`
	}
	for w, margin := range map[pager]string{
		{ttl: ttl, pages: 3}:  `2\.9\d+s`,
		{ttl: ttl, pages: 4}:  untilTimeout,
		{ttl: ttl, pages: 12}: untilTimeout,

		{ttl: ttl, pages: 12, nap: 100 * time.Millisecond}: untilTimeout,
	} {
		t.Run(fmt.Sprint(w.pages, " pages, naps of ", w.nap), func(t *testing.T) {
			check(t, sim.Service(), 0, w.run).passes(t, "Margin: "+margin+" at most")
		})
	}
}

func TestRequestThatIgnoresTheDeadlineOutlastsTheLease(t *testing.T) {
	thorough(t)
	w := pager{ttl: 10 * time.Second, pages: 4}
	check(t, sim.Service(), 0, w.run).fails(t, `entered the critical section "export"`, "!paused")
}
