package check_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// Whatever the faults are, each request has one arrow between two lanes, and takes effect before its reply arrives.
func TestSequenceHasEachRequestOfADrawnRun(t *testing.T) {
	machines.Need(t)
	counter := simtest.HTTPHost("api", func(p *sim.Process) http.Handler {
		rdb := simredis.Client(p, "A")
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if rdb.Incr(r.Context(), "n").Err() != nil {
				w.WriteHeader(http.StatusBadGateway)
			}
		})
	})
	work := func(p *sim.Process) {
		client := http.Client{Timeout: 5 * time.Second}
		for range 10 {
			if res, err := client.Post("http://api/count", "", nil); err == nil {
				res.Body.Close()
			}
			p.Sleep(3 * time.Second)
		}
	}
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(work)), Options: []sim.Option{counter, simtest.InBubble(t)}})
	defer j.Close()
	for seed := range uint64(60) {
		o := j.Try(space.Generate(space.Space(sim.Service().Hosts("api")), seed), judge.How{Inspect: true})
		requests := timeline.Of(o.History, nil).Requests
		for _, r := range requests {
			inOrder := r.At <= r.Effect().At && (!r.Returned.Happened() || r.Effect().Step <= r.Returned.Step)
			if wasServed := r.Reply == "200 OK" || r.Writes; !inOrder || wasServed && !r.Served.Happened() {
				t.Errorf("seed %d: %+v is served at %v, and returns at %v", seed, *r.Call, r.Served, r.Returned)
			}
		}
		var b strings.Builder
		if err := page.HTML(&b, o.History, o.Blamed, report.Page(o, "", "", nil)); err != nil {
			t.Fatal(err)
		}
		arrows := 0
		for _, shape := range []string{"round-trip", "request", "lost"} {
			arrows += strings.Count(b.String(), `<div class="row `+shape)
		}
		if arrows != len(requests) || strings.Contains(b.String(), "--at: -1") {
			t.Errorf("seed %d: %d requests have %d arrows, or one has no lane", seed, len(requests), arrows)
		}
	}
}
