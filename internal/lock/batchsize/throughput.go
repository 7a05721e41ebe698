package batchsize

import (
	"math"
	"slices"
	"time"
)

// PerHour is a rate of requests.
type PerHour int64

// Rate returns the rate of n requests in that time.
func Rate(n int, in time.Duration) PerHour { return PerHour(time.Duration(n) * time.Hour / max(in, 1)) }

// Unknown is the throughput of a node that has had no full batches lately. It limits nothing.
const Unknown = PerHour(math.MaxInt64)

const (
	fewestSamples, mostSamples = 3, 15
	forgetAfter                = 256 // batches without a sample
)

// A Throughput is the median rate of a node's last full batches. So one stall or one lucky batch changes nothing.
//
// A batch that was not full shows only that the node can do at least that. It counts if it was faster than the
// median. And the median is forgotten, because a gate that believes in a low one may never let a batch fill again.
type Throughput struct {
	samples []PerHour // oldest first
	median  PerHour
	age     int // batches since the last sample
}

// Observe takes a batch into account.
func (t *Throughput) Observe(b Batch, full bool) {
	rate := Rate(b.Requests, b.Took)
	if !full && (len(t.samples) == 0 || rate <= t.median) {
		t.age++
		if t.age == forgetAfter {
			*t = Throughput{}
		}
		return
	}
	if len(t.samples) == mostSamples {
		t.samples = slices.Delete(t.samples, 0, 1)
	}
	t.samples, t.age = append(t.samples, rate), 0
	sorted := append(make([]PerHour, 0, mostSamples), t.samples...)
	slices.Sort(sorted)
	t.median = sorted[len(sorted)/2]
}

// Rate returns the estimate, or Unknown.
func (t *Throughput) Rate() PerHour {
	if len(t.samples) < fewestSamples {
		return Unknown
	}
	return t.median
}

// A Lane says what one node can take. Its methods do not block.
type Lane interface {
	BatchLimit() int
	Throughput() PerHour
}
