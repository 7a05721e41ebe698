// Package fake has a lease in a store that the simulator lacks, such as DynamoDB or etcd.
package fake

import (
	"context"
	"time"

	"driftlock/clock"

	"github.com/jonboulle/clockwork"
)

// A Claim asks for the lease.
type Claim struct {
	Owner string
	TTL   time.Duration
}

// A Table is the part of the store's client that the lease needs.
type Table interface {
	// Put grants the claim if the last one has expired on the store's clock.
	Put(ctx context.Context, claim *Claim) (bool, error)
}

// A Worker works whenever it has the lease.
type Worker struct {
	Name  string
	Table Table
	Clock clockwork.Clock

	CountsFromReply bool // the bug: the lease has begun before its reply arrives
}

// Run calls work with a context that ends a second before the lease does.
func (w Worker) Run(ctx context.Context, work func(context.Context)) {
	claim := &Claim{Owner: w.Name, TTL: time.Minute}
	for clock.Sleep(ctx, w.Clock, 5*time.Second) == nil {
		began := w.Clock.Now()
		if ok, _ := w.Table.Put(ctx, claim); !ok {
			continue
		}
		if w.CountsFromReply {
			began = w.Clock.Now()
		}
		if left := claim.TTL - time.Second - w.Clock.Since(began); left > 0 {
			leased, cancel := clock.WithTimeout(ctx, w.Clock, left)
			work(leased)
			cancel()
		}
	}
}
