package check_test

import (
	"strings"
	"testing"

	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/search/race"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// footprints sends each text as one message, with a semicolon between the commands of a transaction.
func footprints(t *testing.T, messages ...string) (all []race.Footprint) {
	const script = "SCRIPT"
	h, err := runner.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for _, message := range messages {
			pipe := map[bool]func() redis.Pipeliner{false: rdb.Pipeline, true: rdb.TxPipeline}[strings.Contains(message, ";")]()
			for command := range strings.SplitSeq(message, ";") {
				var args []any
				for word := range strings.FieldsSeq(command) {
					args = append(args, strings.Replace(word, script, `redis.call("GET", "read") redis.call("SET", "written", 1)`, 1))
				}
				pipe.Do(p.Context(), args...)
			}
			_, _ = pipe.Exec(p.Context()) // a missing key is an error
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	for n := range h.Calls {
		if n == 0 || h.Calls[n].Step != h.Calls[n-1].Step {
			all = append(all, race.FootprintOf(h, n))
		}
	}
	return all
}

func TestConflicts(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"GET a", "GET a", false},
		{"GET a", "SET a 1", true},
		{"SET a 1", "SET b 1", false},
		{"DEL a b", "GET b", true}, // it changes nothing this time
		{"MGET a b", "SET b 1", true},
		{"HSET h f 1", "HGETALL h", true},
		{"SET a 1; DEL b", "GET b", true},
		{"SET a 1; GET b", "GET b", false},
		{"EVAL SCRIPT 0", "GET written", true},
		{"EVAL SCRIPT 0", "GET read", false},
		{"EVAL SCRIPT 0", "DEL read", true},
		{"KEYS *", "SET a 1", true},
		{"KEYS *", "GET a", false},
		{"PUBLISH news 1", "GET a", true}, // its objects are not known
	} {
		f := footprints(t, c.a, c.b)
		if f[0].Conflicts(f[1]) != c.want || f[1].Conflicts(f[0]) != c.want {
			t.Errorf("%q and %q: want a conflict: %v\n%v", c.a, c.b, c.want, f)
		}
	}
}
