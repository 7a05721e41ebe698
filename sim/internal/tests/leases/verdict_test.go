package leases

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/internal/search/checkjob"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// This file tests that a verdict survives what should not matter. It draws a program whose verdict and margin are known by
// arithmetic, and changes to that program and to its search. Check runs in other processes, as it does for a user.

var cases = flag.Int("cases", defaultCases(), "how many changed programs to draw")

func defaultCases() int {
	if testkit.IsLong() {
		return 300
	}
	return len(mistakes)
}

// A mistake is what is wrong with a program.
type mistake string

const (
	noMistake     mistake = "none"
	stopsLate     mistake = "stops too late"
	thinMargin    mistake = "has less margin than the test demands"
	trustsReply   mistake = "counts from the reply"
	panicsAtEdge  mistake = "panics just before its deadline"
	ignoresOutage mistake = "takes a failed renewal for a success"
)

// report returns a part of the report that a mistake must get.
func (m mistake) report() string {
	switch m {
	case noMistake:
		return ""
	case thinMargin:
		return "MinMargin asks for"
	case panicsAtEdge:
		return "divide by zero"
	}
	return "two-holders"
}

var mistakes = []mistake{noMistake, stopsLate, thinMargin, noMistake, trustsReply, panicsAtEdge, ignoresOutage}

const (
	subjectDrift   = 5000 * clock.PPM
	demandedMargin = 100 * time.Millisecond
)

// A subject is a program with one lease, and what has been changed about it.
type subject struct {
	Place   string
	Lease   lease
	Mistake mistake
	changes
}

// changes are what no verdict may depend on. The name of the lease and its start are in the lease.
type changes struct {
	OtherKeys   []time.Duration // the TTLs of keys that are set as a lock is, before the lease
	Traffic     bool
	Wrappers    int
	Logs        bool
	Clients     int
	Draws       bool // an input that has nothing to do with the lease
	OtherLeases int  // correct ones, which come first

	Seed, Workers, Shards int
	Size                  string // flags
}

var sizes = []string{"-rapid.checks=20", "-rapid.checks=40", "-rapid.checks=20 -driftlock.time=1h", ""}

func drawSubject(t *rapid.T, m mistake) subject {
	l := lease{
		Name:   rapid.SampledFrom([]string{"export", "exportToS3Bucket", "job-7", "a\xfe\xff", "0f3a9c1b"}).Draw(t, "name"),
		TTL:    rapid.SampledFrom([]time.Duration{10, 5, 30}).Draw(t, "ttl") * time.Second,
		Work:   rapid.SampledFrom([]style{untilDeadline, sleepsItOut}).Draw(t, "work"),
		Before: rapid.Bool().Draw(t, "before"), Timeout: 2 * time.Second,
		Begins: rapid.SampledFrom([]time.Duration{0, time.Millisecond, 7 * time.Second}).Draw(t, "start"),
	}
	spare := demandedMargin + milliseconds(t, "spare", 10, 600)
	switch m {
	case stopsLate:
		spare = -milliseconds(t, "lacking", 10, 500)
	case thinMargin:
		spare = milliseconds(t, "thin", 10, 90)
	case trustsReply:
		l.FromReply, l.Timeout = true, 0
	case panicsAtEdge:
		l.Work = inSlots
	case ignoresOutage:
		l.Work, l.RenewTo, l.RenewAllowance, l.IgnoresFailure = untilDeadline, l.TTL, time.Second, true
	}
	l.Allowance = l.TTL/100 + spare
	otherTTLs := rapid.SampledFrom([]time.Duration{100 * time.Millisecond, 5 * time.Minute, time.Second, time.Minute, 24 * time.Hour})
	return subject{rapid.SampledFrom([]string{"key", "sorted set", "host"}).Draw(t, "place"), l, m, changes{
		OtherKeys: rapid.SliceOfN(otherTTLs, 0, 2).Draw(t, "other keys"),
		Traffic:   rapid.Bool().Draw(t, "traffic"),
		Wrappers:  rapid.IntRange(0, 3).Draw(t, "wrappers"),
		Logs:      rapid.Bool().Draw(t, "logs"),
		Clients:   rapid.IntRange(2, 4).Draw(t, "clients"),
		Seed:      rapid.IntRange(1, 1000).Draw(t, "seed"),
		Workers:   rapid.IntRange(1, 2).Draw(t, "workers"),
		Shards:    rapid.IntRange(1, 2).Draw(t, "shards"),
		Draws:     rapid.IntRange(0, 3).Draw(t, "draws") == 3,
		Size:      rapid.SampledFrom(sizes).Draw(t, "size"),

		OtherLeases: rapid.SampledFrom([]int{0, 0, 0, 1}).Draw(t, "other leases"),
	}}
}

func subjectOf(seed int) subject {
	return rapid.Custom(func(t *rapid.T) subject { return drawSubject(t, mistakes[seed%len(mistakes)]) }).Example(seed)
}

func wrapped(times int, f func()) {
	if times == 0 {
		f()
		return
	}
	wrapped(times-1, f)
}

func (s subject) workload(p *sim.Process) {
	k := placeNamed(s.Place).dial(p, program{})
	for i, ttl := range s.OtherKeys {
		simredis.Client(p, "A").SetNX(p.Context(), fmt.Sprint("other", i, p.Name()), 1, ttl)
	}
	if s.Draws {
		simtest.Input(p, rapid.String(), "greeting")
	}
	for range s.OtherLeases {
		go lease{Name: "mail", TTL: s.Lease.TTL, Allowance: time.Second, Timeout: 2 * time.Second, Work: untilDeadline}.run(p, k)
	}
	if s.Logs {
		log.Print("starting ", p.Name())
	}
	if s.Traffic {
		go func() {
			for n := 0; n < 3 && sleep(p.Context(), 1700*time.Millisecond); n++ {
				lease{Timeout: 2 * time.Second}.within(p.Context(), func(ctx context.Context) bool { return k.chat(ctx, "traffic") })
			}
		}()
	}
	wrapped(s.Wrappers, func() { s.Lease.run(p, k) })
}

func (s subject) check(t *testing.T) {
	options := placeNamed(s.Place).optionsFor(t)
	if s.Place == "host" { // the control would take away only the other keys
		options = append(options, simtest.Control(false))
	}
	if s.Mistake == thinMargin {
		options = append(options, simtest.MinMargin(demandedMargin))
	}
	if s.Mistake == trustsReply { // that lease has no timeout, so a worker may report its stuck call before the overlap
		options = append(options, simtest.AllowWarnings("stuck-call"))
	}
	sp := sim.Service().Durable().Without("step").Drift(subjectDrift).Clients(s.Clients, s.Clients)
	simtest.Check(t, sp, s.workload, options...)
}

// search runs the shards of a subject's test, and returns their merged record.
func (s subject) search(t *testing.T) *checkjob.Record {
	folder := t.TempDir()
	for shard := range s.Shards {
		cmd := child.Command(t)
		cmd.Args = append(cmd.Args, fmt.Sprint("-cases=", *cases), "-rapid.shrinktime=0s",
			fmt.Sprint("-rapid.seed=", s.Seed), fmt.Sprint("-driftlock.workers=", s.Workers),
			fmt.Sprintf("-driftlock.shard=%d/%d", shard+1, s.Shards), "-driftlock.records="+folder)
		cmd.Args = append(cmd.Args, strings.Fields(s.Size)...)
		cmd.Args = append(cmd.Args, "-test.run="+cmdline.RunPattern(t.Name()))
		if out, _ := cmd.CombinedOutput(); !bytes.Contains(out, []byte("--- ")) {
			t.Fatalf("the test has crashed:\n%s", out)
		}
	}
	files, _ := filepath.Glob(filepath.Join(folder, "*"))
	record, gaps, err := job.Merge[checkjob.Plan](files, (*checkjob.Result).Add)
	if err != nil || gaps != "" {
		t.Fatal(err, gaps)
	}
	return record
}

// subjectSeeds include two in which a lease that is no key panics at its edge, beside a very short key.
func subjectSeeds() []int {
	seeds := []int{250, 271}
	for seed := range *cases {
		seeds = append(seeds, seed)
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

func TestVerdictSurvivesWhatShouldNotMatter(t *testing.T) {
	machines.Need(t)
	for _, seed := range subjectSeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := subjectOf(seed)
			if child.Is() {
				s.check(t)
				return
			}
			t.Parallel()
			record := s.search(t)
			v := checkjob.Decide(record)
			reports := strings.Join(v.Reports, "\n")
			if (v.Status == checkjob.Passed) != (s.Mistake == noMistake) || !strings.Contains(reports, s.Mistake.report()) {
				t.Fatalf("%s for %+v\n%s%s", v.Status, s, reports, v.Summary)
			}
			pr := program{Leases: []lease{s.Lease}, Drift: subjectDrift}
			if len(record.Result.Failures) == 0 {
				compare(t, pr, placeNamed(s.Place), record.Result.Coverage.Plan)
			}
		})
	}
}
