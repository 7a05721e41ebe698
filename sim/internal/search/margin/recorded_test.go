package margin_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/margin"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

const leaseValidity = 9 * time.Second

// transcripts has the code of each file in testdata/transcripts.
var transcripts = map[string]sim.Workload{
	"lease": func(p *sim.Process) {
		deadline := p.Clock().Now().Add(leaseValidity)
		if setsLock(p, clientWithoutRetries(p)) && p.Clock().Until(deadline) > 0 {
			exportsFor(p, min(2*time.Second, p.Clock().Until(deadline)))
		}
	},
	"no-deadline": func(p *sim.Process) {
		if setsLock(p, clientWithoutRetries(p)) {
			exportsFor(p, 2*time.Second)
		}
	},
	"from-reply": func(p *sim.Process) {
		if setsLock(p, clientWithoutRetries(p)) {
			exportsFor(p, leaseValidity)
		}
	},
	"renewal": renewsOnce,
	"schedule": func(p *sim.Process) {
		const period = 15 * time.Second
		rdb := clientWithoutRetries(p)
		for p.Sleep(p.Clock().Until(p.Clock().Now().Truncate(period).Add(period))) == nil {
			deadline := p.Clock().Now().Add(leaseValidity)
			if setsLock(p, rdb) && p.Clock().Until(deadline) > 0 {
				exportsFor(p, p.Clock().Until(deadline))
				return
			}
		}
	},
}

func clientWithoutRetries(p *sim.Process) *redis.Client {
	options := simredis.Options(p, "A")
	options.ReadTimeout, options.DialTimeout, options.MaxRetries = 3*time.Second, 3*time.Second, -1
	rdb := redis.NewClient(options)
	p.Cleanup(func() { rdb.Close() })
	return rdb
}

func setsLock(p *sim.Process, rdb *redis.Client) bool {
	return rdb.SetNX(p.Context(), "lock", p.Name(), 10*time.Second).Val()
}

func exportsFor(p *sim.Process, lasts time.Duration) {
	defer p.Critical("export")()
	p.Sleep(lasts)
}

func renewsOnce(p *sim.Process) {
	const renew = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end return redis.call("PEXPIRE", KEYS[1], 10000)`
	rdb, deadline := clientWithoutRetries(p), p.Clock().Now().Add(leaseValidity)
	if !setsLock(p, rdb) || p.Clock().Until(deadline) <= 0 {
		return
	}
	leave := sync.OnceFunc(p.Critical("export"))
	defer leave()
	alarm := p.Clock().AfterFunc(p.Clock().Until(deadline), leave) // the renewal may hang
	p.Sleep(3 * time.Second)
	began := p.Clock().Now()
	if rdb.Eval(p.Context(), renew, []string{"lock"}, p.Name()).Val() == int64(1) && alarm.Stop() {
		deadline = began.Add(leaseValidity)
	}
	p.Sleep(p.Clock().Until(deadline))
}

// transcriptSeparator ends the description at the top of a file, which is not generated.
const transcriptSeparator = "----\n"

func TestTranscripts(t *testing.T) {
	machines.Exclude(t)
	for name, code := range transcripts {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join("testdata", "transcripts", name+".txt")
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			description, _, _ := strings.Cut(string(text), transcriptSeparator)
			recorded.Run(t, file, func() string { return description + transcriptSeparator + transcriptOf(t, code) })
		})
	}
}

func transcriptOf(t *testing.T, code sim.Workload) string {
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(code)), Options: []sim.Option{simtest.InBubble(t)}})
	defer j.Close()
	transcript := new(margin.Transcript)
	s := search.New(j, space.Space(sim.Service()), search.Config{Observer: transcript})
	if _, err := s.Margins(func() bool { return true }); err != nil {
		t.Fatal(err)
	}
	transcript.Conclude(s.Coverage.Plan.Entries)
	return regexp.MustCompile(`\.go:\d+`).ReplaceAllString(transcript.String(), ".go")
}
