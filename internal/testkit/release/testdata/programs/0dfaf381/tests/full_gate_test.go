package tests

// Each TestStrict passes with DRIFTLOCK_STRICT=all, and each TestGated fails only with it.

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

func TestStrictLease(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		stop := p.Clock().Now().Add(ttl - time.Second)
		if simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
			defer p.Critical("export")()
			p.Sleep(p.Clock().Until(stop))
		}
	})
}

func TestStrictOnMachinesReadme(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		ctx, cancel := context.WithTimeout(p.Context(), 9800*time.Millisecond)
		defer cancel()
		if rdb.SetNX(ctx, "lock", p.Name(), 10*time.Second).Val() && ctx.Err() == nil {
			defer p.Critical("export")()
			<-ctx.Done()
		}
	})
}

func TestStrictOnMachinesReleasedLease(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		withLease(p.Context(), simredis.Client(p, "A"), rand.Text(), func(ctx context.Context) {
			defer p.Critical("export")()
			sleep(ctx, 2*ttl)
		})
	})
}

func TestStrictOnMachinesRenewedLease(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for sleep(p.Context(), 2*time.Second) {
			lead(p.Context(), rdb, rand.Text(), func(ctx context.Context) {
				defer p.Critical("leader")()
				<-ctx.Done()
			})
		}
	})
}

func TestStrictFencedRedlock(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(redlock.WithFencing()), "k", ttl, func(ctx context.Context, token redlock.Token) error {
			clock.Sleep(ctx, p.Clock(), time.Second)
			fence, _ := token.Fence()
			return p.Resource("ledger").WriteFenced(ctx, fence)
		})
	}, simtest.ForCorrectness())
}

// flags sets and reads flags that are never cleared, so a hidden retry does no harm. A cache of a miss does.
func flags(cachesMisses bool) sim.Workload {
	return func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		names, cache := rapid.SampledFrom([]string{"paid", "sent"}), map[string]bool{}
		outcomeOf := func(err error) model.Outcome {
			if err != nil && err != redis.Nil {
				return model.Unknown
			}
			return model.Done
		}
		simtest.Repeat(p, map[string]func(){
			"set": func() {
				name := simtest.Input(p, names, "name")
				if cache[name] {
					simtest.SkipAction(p)
				}
				set := func() model.Outcome { return outcomeOf(rdb.Set(ctx, name, 1, 0).Err()) }
				model.Do(p, set, model.Variable[bool](p, name).Becomes(true))
			},
			"get": func() {
				name := simtest.Input(p, names, "name")
				call := model.Do(p, func() model.Outcome {
					if _, isCached := cache[name]; isCached && cachesMisses {
						return model.Done
					}
					err := rdb.Get(ctx, name).Err()
					cache[name] = err == nil
					return outcomeOf(err)
				})
				model.Variable[bool](p, name).Saw(call, cache[name])
			},
		})
	}
}

func TestStrictModel(t *testing.T) { simtest.Check(t, sim.Service().Durable(), flags(false)) }

func TestStrictUniqueNumbers(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		used := sim.Shared(p, "used", func() map[int64]bool { return map[int64]bool{} })
		n, err := simredis.Client(p, "A").Incr(p.Context(), "invoice").Result()
		if err != nil {
			return
		}
		if used[n] {
			p.Fatalf("invoice %d exists", n)
		}
		used[n] = true
		p.Reached("numbered")
	}, simtest.Sometimes("numbered"))
}

func prices(buffer int) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for sleep(p.Context(), time.Second) {
			price(p.Context(), rdb, buffer)
		}
	}
}

func TestStrictOnMachinesAbandonedCall(t *testing.T) { simtest.Check(t, sim.Service(), prices(1)) }

// An upload is larger than the socket buffers.
func TestStrictOnMachinesUploads(t *testing.T) {
	simtest.Check(t, sim.Service().Nodes(0, 0).SocketBuffers(4<<10, 8<<10), func(p *sim.Process) {
		client := &http.Client{Timeout: time.Second}
		for sleep(p.Context(), 10*time.Second) {
			body := strings.NewReader(strings.Repeat("x", 10<<10))
			request, _ := http.NewRequestWithContext(p.Context(), "PUT", "http://api/", body)
			if reply, err := client.Do(request); err == nil {
				reply.Body.Close()
				p.Reached("uploaded")
			}
		}
	}, simtest.Sometimes("uploaded"), simtest.HTTPHost("api", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).SetReadDeadline(time.Now().Add(5 * time.Second))
			io.Copy(io.Discard, r.Body)
		})
	}))
}

func unchecked(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	for p.Sleep(ttl/2) == nil {
		rdb.SetNX(p.Context(), "lock", p.Name(), ttl)
	}
}

func TestGatedNothingChecked(t *testing.T) { simtest.Check(t, sim.Service(), unchecked) }

func idleAction(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	simtest.Repeat(p, map[string]func(){
		"look":   func() { rdb.Get(p.Context(), "order") },
		"refund": func() { simtest.SkipAction(p) },
	})
}

func TestGatedIdleAction(t *testing.T) { simtest.Check(t, sim.Service(), idleAction) }

func TestStrictAllowedWarning(t *testing.T) {
	simtest.Check(t, sim.Service(), idleAction, simtest.AllowWarnings("idle-action"))
}

// Without the full gate, its warnings fail no test.
func TestCorrectWithWarning(t *testing.T) { TestGatedIdleAction(t) }
