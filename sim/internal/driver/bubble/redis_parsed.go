package bubble

import (
	"hash/maphash"
	"slices"
	"sync/atomic"

	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/server"
)

// A requestCache keeps parsed Redis requests from one run to the next, because handshakes and polls repeat the same
// bytes. A request replaces any other in its slot. Any goroutine may use the cache.
type requestCache [2048]atomic.Pointer[parsedRequest]

// A parsedRequest does not change once it is in the cache.
type parsedRequest struct {
	bytes   string
	message endpoint.Message
}

// parse returns what server.Parse would.
func (cache *requestCache) parse(b []byte) endpoint.Message {
	const longest = 1024
	if len(b) > longest {
		return server.Parse(b)
	}
	slot := &cache[maphash.Bytes(requestSeed, b)%uint64(len(cache))]
	parsed := slot.Load()
	if parsed == nil || parsed.bytes != string(b) {
		parsed = &parsedRequest{string(b), server.Parse(b)}
		slot.Store(parsed)
	}
	m := parsed.message
	m.Calls = slices.Clone(m.Calls) // the caller gives them their time
	return m
}

// requestSeed decides only which requests share a slot, and nothing in a run.
var requestSeed = maphash.MakeSeed()
