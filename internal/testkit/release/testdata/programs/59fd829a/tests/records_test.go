package tests

// These tests wrote the records in testdata/files/59fd829a/records, in two shards. They have the key "unpaused".

import (
	"context"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

func job(p *sim.Process) {
	redlock.Do(p.Context(), p.Lock(), "job", ttl, func(ctx context.Context, _ redlock.Token) error {
		defer p.Critical("job")()
		return clock.Sleep(ctx, p.Clock(), time.Second)
	})
}

func TestRecordPaused(t *testing.T) { simtest.Check(t, sim.Service().Durable(), job) }

func TestRecordUnpaused(t *testing.T) {
	simtest.Check(t, sim.Service().Durable().Without("pause").Without("suspend"), job)
}

func TestRecordSkew(t *testing.T) { simtest.Check(t, tight, hold(ttl-200*ms, injectedTime)) }
