package realbugs

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/patrickmn/go-cache"
)

// An entry is not served after its TTL. The extra tenth allows for drift.
func TestCacheEntriesExpire(t *testing.T) {
	onRequest(t)
	const ttl = 5 * time.Minute
	simtest.Check(t, sim.Service().Skew(time.Hour).Length(10*time.Minute), func(p *sim.Process) {
		prices := cache.New(ttl, time.Minute)
		for p.Sleep(15*time.Second) == nil {
			stored, ok := prices.Get("price")
			if !ok {
				prices.SetDefault("price", p.TrueTime())
			} else if age := p.TrueTime() - stored.(time.Duration); age > ttl+ttl/10 {
				p.Fatalf("an entry with a TTL of %v was served at the age of %v", ttl, age)
			}
		}
	})
}
