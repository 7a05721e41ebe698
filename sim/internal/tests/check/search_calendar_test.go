package check_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

const day = 24 * time.Hour

var newYear = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func nextNight(t time.Time) time.Time {
	return t.Add(-2 * time.Hour).Truncate(day).Add(day + 2*time.Hour)
}
func nextWeek(t time.Time) time.Time { return t.Truncate(7 * day).Add(7 * day) }
func nextMonth(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
}

// onSchedule sleeps until each next time. Unless it remembers the last one, a step back repeats the job.
func onSchedule(next func(time.Time) time.Time, remembers bool) sim.Workload {
	return func(p *sim.Process) {
		var last time.Time
		for {
			now := p.WallClock().Now().UTC()
			due := next(now)
			if remembers && !due.After(last) {
				due = next(last)
			}
			if clock.Sleep(p.Context(), p.WallClock(), due.Sub(now)) != nil {
				return
			}
			if due.Equal(last) {
				p.Fatalf("the job ran twice")
			}
			last = due
		}
	}
}

func TestSearchReachesAScheduledJob(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	sp := sim.Service().Skew(time.Second)
	for due, next := range map[string]func(time.Time) time.Time{
		"2000-01-01 02:00:00": nextNight, "2000-01-03 00:00:00": nextWeek, "2000-02-01 00:00:00": nextMonth,
	} {
		check(t, sp, 20, onSchedule(next, false)).fails(t, "ran twice", `With: .* the date moved to 2000-01-\d\d \d\d:59:30 UTC`)
		s := newSearch(t, sp, onSchedule(next, true))
		finish(t, s, 20).passes(t, "Date: moved to just before "+due, "!never fired")
		says(t, s.Coverage.Brief("test"), "Date: moved to just before "+due, "!never fired")
	}
	check(t, sp.Pauses(time.Second, time.Second), 20, onSchedule(nextNight, false)).fails(t, "ran twice")
	check(t, sp.Date(newYear.Add(3*time.Hour)), 20, onSchedule(nextNight, false)).passes(t, "!Date: moved", "never fired")
}

func TestSearchReachesAMonthlyJobOnAnyDay(t *testing.T) {
	t.Parallel()
	firstOf := func(weekday time.Weekday) func(time.Time) bool {
		return func(t time.Time) bool { return t.Day() <= 7 && t.Weekday() == weekday }
	}
	for due, isDue := range map[string]func(time.Time) bool{
		"2000-01-03": firstOf(time.Monday),                            // and again after 35 days
		"2000-02-05": firstOf(time.Saturday),                          // 35 days after the start
		"2000-01-31": func(t time.Time) bool { return t.Day() == 31 }, // and again after 60 days
	} {
		next := func(now time.Time) time.Time {
			midnight := now.Truncate(day).Add(day)
			for !isDue(midnight) {
				midnight = midnight.Add(day)
			}
			return midnight
		}
		t.Run(due, func(t *testing.T) {
			check(t, sim.Service(), 5, func(p *sim.Process) {
				wall := p.WallClock()
				for clock.Sleep(p.Context(), wall, wall.Until(next(wall.Now().UTC()))) == nil {
					leave := p.Critical("invoices")
					p.Sleep(20 * time.Second)
					leave()
				}
			}).fails(t, "two-holders", "the date moved to")
		})
	}
}

func TestDateStaysForAMarkerWithAFixedTTL(t *testing.T) {
	t.Parallel()
	const every = 10 * time.Second
	check(t, sim.Service().Calm(), 1, func(p *sim.Process) {
		wall, rdb := p.WallClock(), simredis.Client(p, "A")
		for p.Context().Err() == nil {
			tick := wall.Now().Truncate(every).Add(every)
			clock.Sleep(p.Context(), wall, wall.Until(tick))
			rdb.SetNX(p.Context(), "done:"+tick.String(), 1, time.Hour)
			p.Reached("tick")
		}
	}, simtest.Control(false)).passes(t, "!Date: moved")
}

// A short TTL makes runs short, so they must start nearer to the job.
func TestMovedDateFitsTheTTL(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	locksFirst := func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "lock", p.Name(), time.Second)
		onSchedule(nextNight, false)(p)
	}
	check(t, sim.Service().Skew(time.Second), 20, locksFirst).fails(t, "ran twice", "moved to 2000-01-01 01:59:57")
}

func TestSearchReachesTheExpiryOfAMarker(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	bills := func(p *sim.Process) {
		billed := sim.Shared(p, "billed", func() map[time.Time]bool { return map[time.Time]bool{} })
		rdb := simredis.Client(p, "A")
		for p.Sleep(time.Second) == nil {
			now := p.WallClock().Now().UTC()
			end := nextNight(now) // a replica whose clock is behind finds the marker gone
			if rdb.SetNX(p.Context(), end.String(), 1, end.Sub(now)+time.Millisecond).Val() {
				if billed[end] {
					p.Fatalf("billed twice")
				}
				billed[end] = true
			}
		}
	}
	check(t, sim.Service().Skew(time.Second).Durable(), 50, bills).fails(t, "billed twice", "the date moved to")
}

func TestDateStaysForOtherDeadlines(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(now time.Time) time.Duration{
		"a watchdog":           func(time.Time) time.Duration { return time.Hour },
		"the end of a fixture": func(now time.Time) time.Duration { return newYear.Add(day).Sub(now) },
	} {
		t.Run(name, func(t *testing.T) {
			check(t, sim.Service(), 10, func(p *sim.Process) {
				clock.Sleep(p.Context(), p.WallClock(), wait(p.WallClock().Now().UTC()))
			}, simtest.Control(false)).passes(t, "!Date: moved")
		})
	}
}
