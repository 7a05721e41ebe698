package tune_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
	"driftlock/sim/tune/grid"
)

// newQueue has one message. A receive hides it for a visibility timeout, and answers with the wall time at which that ends.
func newQueue(timeout time.Duration) http.Handler {
	var mu sync.Mutex
	var visibleAt int64
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); now.UnixNano() >= visibleAt {
			visibleAt = now.Add(timeout).UnixNano()
			fmt.Fprint(w, visibleAt)
		}
	})
}

// consume works on the message until its own wall clock is an allowance short of the queue's time.
func consume(p *sim.Process, allowance time.Duration) {
	client := http.Client{Timeout: time.Second}
	for p.Sleep(time.Second) == nil {
		res, err := client.Post("http://queue/receive", "", nil)
		if err != nil {
			continue
		}
		var visibleAt int64
		_, err = fmt.Fscan(res.Body, &visibleAt)
		res.Body.Close()
		if left := time.Until(time.Unix(0, visibleAt)) - allowance; err == nil && left > 0 {
			leave := p.Critical("message")
			p.Sleep(left)
			leave()
		}
	}
}

var queueSpace = sim.Service().Nodes(0, 0).Clients(2, 2).Durable().Drift(0).TTL(5 * time.Second).Length(20 * time.Second)

func TestMarginOfVisibilityTimeoutFallsWithSkew(t *testing.T) {
	machines.Need(t)
	const allowance = 500 * time.Millisecond
	skews := []time.Duration{0, 200 * time.Millisecond, time.Second}
	queue := simtest.HTTPHost("queue", func(p *sim.Process) http.Handler { return newQueue(tune.SettingOf(p).TTL()) })
	g, err := tune.Experiment{
		Axes:     []tune.Dimension{tune.Skews(skews...), tune.TTLs(5 * time.Second)},
		Workload: func(p *sim.Process, _ tune.Setting) { consume(p, allowance) },
		Options:  []sim.Option{simtest.InBubble(t), queue},
	}.Margins(t.Context(), queueSpace)
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n", g)
	wantStatuses(t, g, grid.Held, grid.Held, grid.Violated)
	for i, skew := range skews {
		if got, want := time.Duration(*g.Cell(i).WorstMargin), allowance-skew; (got - want).Abs() > 3*time.Millisecond {
			t.Errorf("with a skew of %v the margin is %v, want %v", skew, got, want)
		}
	}
	if answer := g.Answer()[0].Text; !regexp.MustCompile(`crosses zero at about (49|50)\dms`).MatchString(answer) {
		t.Errorf("the margin is zero at a skew of %v, but the answer is: %s", allowance, answer)
	}
}

// An axis of the user's may have the name of tune.Skews. It does not change the space.
func TestOwnAxisCalledSkew(t *testing.T) {
	machines.Need(t)
	own := tune.Vary("skew", "small")
	g, err := tune.Experiment{
		Axes:     []tune.Dimension{own},
		Workload: func(p *sim.Process, _ tune.Setting) { consume(p, 0) },
		Options: []sim.Option{
			simtest.InBubble(t), simtest.HTTPHost("queue", func(*sim.Process) http.Handler { return newQueue(5 * time.Second) }),
		},
	}.Margins(t.Context(), queueSpace.Skew(time.Second))
	if err != nil || g.Cell().WorstMargin == nil || time.Duration(*g.Cell().WorstMargin) > -990*time.Millisecond {
		t.Errorf("want the margin of -1s that the space's skew gives: %v\n%v", err, g)
	}
}

func TestUsersAndHostsReadTheirCell(t *testing.T) {
	machines.Need(t)
	size := tune.Vary("skew", 1, 2, 3)
	seen := map[string]bool{}
	report := func(p *sim.Process) {
		first := p.Shared("size", func() any { return size.In(tune.SettingOf(p)) })
		seen[fmt.Sprint(p.Name(), " ", first, size.In(tune.SettingOf(p)))] = true
	}
	_, err := tune.Experiment{
		Axes: []tune.Dimension{size, tune.Clients(1)},
		Runs: 2,
		Workload: func(p *sim.Process, s tune.Setting) {
			seen[fmt.Sprint(p.Name(), " ", size.In(s), size.In(tune.SettingOf(p)))] = true
		},
		Options: []sim.Option{simtest.InBubble(t), simtest.Users(1, report), simtest.Host("api", report)},
	}.Run(t.Context())
	const want = "map[api 1 1:true api 2 2:true api 3 3:true c1 1 1:true c1 2 2:true c1 3 3:true u1 1 1:true u1 2 2:true u1 3 3:true]"
	if got := fmt.Sprint(seen); err != nil || got != want {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}

func TestSettingOutsideOfExperiment(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "in no tune.Experiment") {
			t.Errorf("got the panic %s", got)
		}
	}()
	sim.Run(space.Generate(space.Space(sim.Service()), 1), sim.Do(func(p *sim.Process) { tune.SettingOf(p) }))
}
