package tests

import (
	"context"
	"hash/crc32"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyForeignDelete", F: TestBuggyForeignDelete},
	{Name: "TestBuggyModel", F: TestBuggyModel},
	{Name: "TestBuggyOnMachinesGoroutineLeak", F: TestBuggyOnMachinesGoroutineLeak},
	{Name: "TestBuggyOnMachinesRetryStorm", F: TestBuggyOnMachinesRetryStorm},
	{Name: "TestBuggyOnMachinesStuckCall", F: TestBuggyOnMachinesStuckCall},
	{Name: "TestBuggyRandomTape", F: TestBuggyRandomTape},
	{Name: "TestBuggyRepeatedTape", F: TestBuggyRepeatedTape},
	{Name: "TestBuggyStuckAction", F: TestBuggyStuckAction},
}

func TestBuggyModel(t *testing.T) { simtest.Check(t, sim.Service().Durable(), flags(true)) }

// An error keeps the only slot.
func TestBuggyStuckAction(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		rdb, slot := simredis.Client(p, "A"), make(chan bool, 1)
		simtest.Repeat(p, map[string]func(){"count": func() {
			select {
			case slot <- true:
			case <-p.Context().Done():
				return
			}
			if rdb.Incr(p.Context(), "visits").Err() == nil {
				<-slot
			}
		}})
	})
}

// The read has no deadline, and the connection no keep-alive.
func TestBuggyOnMachinesStuckCall(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		for sleep(p.Context(), time.Second) {
			conn, err := (&net.Dialer{KeepAlive: -1}).DialContext(p.Context(), "tcp", "A:6379")
			if err != nil {
				continue
			}
			stop := context.AfterFunc(p.Context(), func() { conn.Close() })
			conn.Write([]byte("*2\r\n$4\r\nINCR\r\n$6\r\nvisits\r\n"))
			conn.Read(make([]byte, 64))
			conn.Close()
			stop()
		}
	})
}

func TestBuggyOnMachinesGoroutineLeak(t *testing.T) { simtest.Check(t, sim.Service(), prices(0)) }

func TestBuggyOnMachinesRetryStorm(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379", MaxRetries: -1})
		defer rdb.Close()
		for range 600 {
			if p.Context().Err() != nil || rdb.Set(p.Context(), "ready", 1, 0).Err() == nil {
				return
			}
		}
	})
}

func TestBuggyForeignDelete(t *testing.T) {
	simtest.Check(t, sim.Service().Clients(2, 2), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Sleep(time.Second) == nil {
			stop := p.Clock().Now().Add(ttl - time.Second)
			if rdb.SetNX(p.Context(), "lock", p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
				leave := p.Critical("export")
				p.Sleep(p.Clock().Until(stop))
				leave()
				rdb.Del(p.Context(), "lock")
				return
			}
		}
	})
}

func checkBlob(t *testing.T, isBad func(blob []byte) bool) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		blob := simtest.SharedInput(p, rapid.SliceOfN(rapid.Byte(), 40, 40), "blob")
		simredis.Client(p, "A").Set(p.Context(), "blob", blob, 0)
		if isBad(blob) {
			p.Fatalf("the blob is refused")
		}
	})
}

// Only the last byte matters, so the saved tape repeats a word.
func TestBuggyRepeatedTape(t *testing.T) {
	checkBlob(t, func(blob []byte) bool { return blob[len(blob)-1] > 100 })
}

// Each byte matters, so the saved tape is a random stream.
func TestBuggyRandomTape(t *testing.T) {
	checkBlob(t, func(blob []byte) bool { return crc32.ChecksumIEEE(blob) == 3586726289 })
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

func prices(buffer int) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for sleep(p.Context(), time.Second) {
			price(p.Context(), rdb, buffer)
		}
	}
}
