package check_test

// These tests check, for generated scenarios, that the report, the trace and the page tell a story that is possible. Each server
// has a counter, so its replies show the order in which it has executed the requests.

import (
	"context"
	"fmt"
	"html"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/simpg"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// makesRequests returns a workload that makes some requests at random, and then fails so that there is a report.
func makesRequests(requests ...func(context.Context, *sim.Process, *redis.Client)) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for range 30 {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
			requests[p.Rand("what", int64(len(requests)))](ctx, p, rdb)
			cancel()
			p.Sleep(time.Duration(p.Rand("gap", 3)) * time.Millisecond)
		}
		if p.Client() == "c1" {
			p.Fatalf("a report is wanted")
		}
	}
}

func countInRedis(ctx context.Context, _ *sim.Process, rdb *redis.Client) { rdb.Incr(ctx, "n") }

func countInFake(ctx context.Context, p *sim.Process, _ *redis.Client) {
	n := sim.Shared(p, "n", func() *int { return new(int) })
	sim.Call(ctx, p, "A", "Next", func(time.Time) (int, error) {
		*n++
		p.Logf("the fake counts %d at %v", *n, p.TrueTime())
		return *n, nil
	})
}

func takeLease(ctx context.Context, p *sim.Process, rdb *redis.Client) {
	rdb.SetNX(ctx, "lease", p.Client(), 5*time.Millisecond)
}

func takeRedlock(ctx context.Context, p *sim.Process, _ *redis.Client) {
	redlock.Do(ctx, p.Lock(), "k", time.Second, func(context.Context, redlock.Token) error { return nil })
}

// serveCounter answers with the count as its status, because a trace shows no body.
func serveCounter(p *sim.Process) {
	n := sim.Shared(p, "status", func() *int { return new(600) })
	go http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		*n++
		w.WriteHeader(*n)
	}))
	<-p.Context().Done()
}

func countByHTTP(ctx context.Context, _ *sim.Process, _ *redis.Client) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://api/next", nil)
	if reply, err := http.DefaultClient.Do(request); err == nil {
		reply.Body.Close()
	}
}

// countInSQL speaks the protocol itself, because this module has no driver.
func countInSQL(ctx context.Context, _ *sim.Process, _ *redis.Client) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", "db:5432")
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var answers wire.Stream
	buffer := make([]byte, 4096)
	for _, message := range [][]byte{wire.Settings{"user": "test"}.Packet(), wire.NewQuery("UPDATE t SET n = n + 1 RETURNING n")} {
		conn.Write(message) // after an error, the read fails too
		for isReady := false; !isReady; {
			n, err := conn.Read(buffer)
			if err != nil {
				return
			}
			isReady = slices.ContainsFunc(answers.Add(buffer[:n]), func(m wire.Message) bool { return m.Kind() == wire.Ready })
		}
	}
}

var (
	beginsEntry = regexp.MustCompile(`(?m)^(?:#\d+)? {0,13}(\d+\.\d{6})  `)
	counter     = regexp.MustCompile(`(INCR n|Next|POST /next|RETURNING n) → (?:(?:UPDATE 1|1 row)[^(→]*\()?(\d+)`)
	fakeCounts  = regexp.MustCompile(`the fake counts (\d+) at (\S+)`)
	htmlTag     = regexp.MustCompile(`<[^<>]*>`)
	partOfPage  = regexp.MustCompile(`<(section|script)[^>]*>`)
	lateReply   = regexp.MustCompile(`(?s)<div class="row reply.*?</p>`) // a diagram shows it where it arrives
)

// entriesIn returns the times and the texts of a printed trace.
func entriesIn(trace string) (times []time.Duration, texts []string) {
	for _, match := range beginsEntry.FindAllStringSubmatch(trace, -1) {
		at, _ := time.ParseDuration(match[1] + "s")
		times = append(times, at)
	}
	for _, text := range beginsEntry.Split(trace, -1)[1:] {
		texts = append(texts, strings.Join(strings.Fields(text), " "))
	}
	return times, texts
}

// A storyCheck checks the runs of one test.
type storyCheck struct {
	*testing.T
	seed int
	seen map[string]int // how many replies of each counter each view has shown, as in "page: Next"
}

func (c storyCheck) fail(format string, args ...any) {
	c.Helper()
	c.Fatalf("seed %d: %s", c.seed, fmt.Sprintf(format, args...))
}

// countsUp checks that a text shows the replies of each counter in order.
func (c storyCheck) countsUp(view, text string) {
	last := map[string]int{}
	for _, match := range counter.FindAllStringSubmatch(strings.Join(strings.Fields(text), " "), -1) {
		n, _ := strconv.Atoi(match[2])
		if n <= last[match[1]] {
			c.fail("in the %s, %s comes after %d", view, match[0], last[match[1]])
		}
		last[match[1]] = n
		c.seen[view+": "+match[1]]++
	}
}

func (c storyCheck) pageCountsUp(o *outcome.Outcome) {
	var b strings.Builder
	if err := page.HTML(&b, o.History, o.Shown(), page.Options{}); err != nil {
		c.fail("%v", err)
	}
	for _, part := range partOfPage.Split(lateReply.ReplaceAllString(b.String(), ""), -1) {
		c.countsUp("page", html.UnescapeString(htmlTag.ReplaceAllString(part, " ")))
	}
}

func (c storyCheck) timeNeverGoesBack(o *outcome.Outcome) {
	for _, all := range []bool{false, true} {
		var last story.Line
		for line := range story.Select(o.History, o.Shown(), story.Filter{All: all}) {
			if line.At < last.At {
				c.fail("%v comes after %v", line, last)
			}
			last = line
		}
	}
}

// fakeLogsAtItsCall checks that a call of a fake has the time of its execution, and that the fake's log line comes next.
func (c storyCheck) fakeLogsAtItsCall(times []time.Duration, texts []string) {
	for i, text := range texts {
		match := fakeCounts.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		executed, _ := time.ParseDuration(match[2])
		if !strings.Contains(texts[i-1], "Next → "+match[1]) || (times[i-1]-executed).Abs() > time.Microsecond {
			c.fail("%q follows %q at %v", text, texts[i-1], times[i-1])
		}
	}
}

func (c storyCheck) noKeyIsTakenTwice(times []time.Duration, texts []string) {
	isTaken := false
	for i, text := range texts {
		takes := strings.Contains(text, "px 5 nx → OK")
		if takes && isTaken {
			c.fail("the key is taken twice, at %v: %s", times[i], text)
		}
		isTaken = takes || isTaken && !strings.Contains(text, `"lease" is gone`) && !strings.Contains(text, " repeated ")
	}
}

func (c storyCheck) rangeIsKept(o *outcome.Outcome) {
	end := time.Duration(o.History.End)
	f := story.Filter{From: (end / 3).Round(time.Microsecond), Until: (end / 2).Round(time.Microsecond), All: true}
	times, texts := entriesIn(report.Part(o, f))
	for i, at := range times {
		if f.Until > 0 && (at < f.From || at > f.Until) {
			c.fail("%v to %v has a line at %v: %s", f.From, f.Until, at, texts[i])
		}
	}
}

// checkStories checks so many seeds, in which each view must show each of the counters.
func checkStories(t *testing.T, seeds int, counters []string, w sim.Workload, options ...sim.Option) {
	j, c := newJudge(t, w, options...), storyCheck{T: t, seen: map[string]int{}}
	scenarios := simtest.Scenarios(sim.Service().Durable().TTL(time.Second).Hosts(world.RulesOf(options...).Hosts...))
	for c.seed = range seeds {
		o := j.Try(scenarios.Example(c.seed), judge.How{Inspect: true})
		trace := report.WholeTrace(o)
		c.countsUp("trace", trace)
		c.countsUp("report", report.Of(o, "", nil))
		c.pageCountsUp(o)
		c.timeNeverGoesBack(o)
		c.fakeLogsAtItsCall(entriesIn(trace))
		c.noKeyIsTakenTwice(entriesIn(trace))
		c.rangeIsKept(o)
	}
	for _, view := range []string{"report", "trace", "page"} {
		for _, name := range counters {
			if c.seen[view+": "+name] < 2 {
				t.Errorf("the %s has shown too few replies to %s for a check: %v", view, name, c.seen)
			}
		}
	}
}

func TestStoryOfALockIsPossible(t *testing.T) {
	thorough(t)
	work := makesRequests(countInRedis, countInFake, takeLease, takeRedlock)
	checkStories(t, 100, []string{"INCR n", "Next"}, work, simtest.LockKeys("lease"))
}

// Without a lock, the page is a sequence diagram.
func TestStoryOfRedisAndFakesIsPossible(t *testing.T) {
	t.Parallel()
	checkStories(t, 20, []string{"INCR n", "Next"}, makesRequests(countInRedis, countInFake))
}

func TestStoryOfHTTPIsPossible(t *testing.T) {
	onMachines(t)
	checkStories(t, 50, []string{"POST /next"}, makesRequests(countByHTTP, countInRedis), simtest.Host("api", serveCounter))
}

func TestStoryOfSQLIsPossible(t *testing.T) {
	onMachines(t)
	testservers.NeedAvailable(t, testservers.Postgres, simpg.Available())
	db := simpg.Host(t, "db", simpg.SQL("CREATE TABLE t AS SELECT 0 AS n"))
	checkStories(t, 15, []string{"RETURNING n"}, makesRequests(countInSQL, countInRedis), db)
}
