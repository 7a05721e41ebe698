package fake

import (
	"context"
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

type fakeTable struct{ p *sim.Process }

func (f fakeTable) Put(ctx context.Context, in *Claim) (bool, error) {
	ctx, cancel := clock.WithTimeout(ctx, f.p.Clock(), 10*time.Second) // the timeout of the real client
	defer cancel()
	claim := *in // a copy, because the request may arrive after the caller has changed it
	expires := sim.Shared(f.p, "expires", func() *time.Time { return new(time.Time) })
	return sim.Call(ctx, f.p, "A", "Put "+claim.Owner, func(now time.Time) (bool, error) {
		if now.Before(*expires) { // this runs on the server A, and now is its clock
			return false, nil
		}
		*expires = now.Add(claim.TTL)
		return true, nil
	})
}

func checkWorker(t *testing.T, hasBug bool) {
	space := sim.Service().TTL(time.Minute).Drift(500 * clock.PPM)
	simtest.Check(t, space, func(p *sim.Process) {
		w := Worker{Name: p.Name(), Table: fakeTable{p}, Clock: p.WallClock(), CountsFromReply: hasBug}
		w.Run(p.Context(), func(ctx context.Context) {
			defer p.Critical("export")()
			<-ctx.Done()
		})
	})
}

// To see the report: FAIL=1 go test -run TestFromReply -rapid.seed=1 -rapid.nofailfile
func TestFromReply(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	checkWorker(t, true)
}

func TestFromRequest(t *testing.T) { checkWorker(t, false) }
