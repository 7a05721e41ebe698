package leases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// This file tests that a saved failure still fails after an edit that leaves its bug in place, and passes after the fix.
// Check runs in other processes, which get the edits in an environment variable.

const editsVariable = "EDITS"

var harmlessEdits = []string{"query", "goroutine", "prefix", "function", "start", "column"}

func isEdited(how string) bool { return slices.Contains(strings.Fields(os.Getenv(editsVariable)), how) }

func keyFor(name string) string {
	if isEdited("prefix") {
		return "shop:" + name
	}
	return name
}

// A shop is one replica of a program.
type shop struct {
	*sim.Process
	rdb *redis.Client
}

// do sends a command for one key.
func (s shop) do(command, key string, args ...any) *redis.Cmd {
	return s.send(append([]any{command, keyFor(key)}, args...)...)
}

func (s shop) send(args ...any) *redis.Cmd {
	if isEdited("function") {
		return s.execute(args)
	}
	return s.rdb.Do(context.Background(), args...)
}

func (s shop) execute(args []any) *redis.Cmd { return s.rdb.Do(context.Background(), args...) }

func (s shop) count(command, key string, args ...any) int {
	n, _ := s.do(command, key, args...).Int()
	return n
}

// expect adds a check for the end of the run.
func (s shop) expect(what string, holds func() bool) {
	s.Cleanup(func() {
		if !holds() {
			s.Fatalf("not true: %s", what)
		}
	})
}

// forOrders returns a program that handles a few orders.
func forOrders(handle func(s shop, id string)) func(shop) {
	return func(s shop) {
		for n := 0; n < 3 && sleep(s.Context(), time.Second); n++ {
			if isEdited("query") {
				s.do("GET", "prices")
			}
			id := fmt.Sprint(s.Name(), "-", n)
			if isEdited("column") {
				id += ",EUR"
			}
			handle(s, id)
		}
	}
}

// withLease returns a program whose lease has a mistake, until it is fixed.
func withLease(mistake func(*lease)) func(shop) {
	return func(s shop) {
		l := lease{Name: keyFor("export"), TTL: 10 * time.Second, Allowance: time.Second, Work: untilDeadline, Timeout: 2 * time.Second}
		if !isEdited("fix") {
			mistake(&l)
		}
		if isEdited("query") {
			s.do("GET", "prices")
		}
		l.run(s.Process, placeNamed("key").dial(s.Process, program{}))
	}
}

var buggyPrograms = []struct {
	name string
	run  func(shop)
}{
	{"two writes", forOrders(func(s shop, id string) {
		s.expect("each order has an invoice", func() bool { return s.count("SCARD", "orders") == s.count("SCARD", "invoices") })
		if isEdited("fix") {
			const both = "redis.call('SADD', KEYS[1], ARGV[1]) return redis.call('SADD', KEYS[2], ARGV[1])"
			s.send("EVAL", both, 2, keyFor("orders"), keyFor("invoices"), id)
		} else if s.do("SADD", "orders", id).Err() == nil {
			s.do("SADD", "invoices", id)
		}
	})},
	{"retried increment", forOrders(func(s shop, id string) {
		s.expect("charged once", func() bool { return s.count("GET", "charges\xff:"+id) <= 1 })
		if isEdited("fix") {
			s.do("SET", "charges\xff:"+id, 1)
		} else if s.do("INCR", "charges\xff:"+id).Err() != nil {
			s.do("INCR", "charges\xff:"+id)
		}
	})},
	{"validity from the reply", withLease(func(l *lease) { l.FromReply, l.Timeout = true, 0 })},
	{"separate expiry", forOrders(func(s shop, id string) {
		s.expect("sessions expire", func() bool { return s.count("TTL", id) != -1 })
		if isEdited("fix") {
			s.do("SET", id, 1, "EX", 3600)
		} else if s.do("SET", id, 1).Err() == nil {
			s.do("EXPIRE", id, 3600)
		}
	})},
	{"lost job", forOrders(func(s shop, id string) {
		if s.do("LPUSH", "jobs:"+id, id).Err() != nil {
			return
		}
		s.expect("no job is lost", func() bool { return s.count("LLEN", "jobs:"+id)+s.count("LLEN", "done:"+id) > 0 })
		if isEdited("fix") {
			s.do("RPOPLPUSH", "jobs:"+id, keyFor("done:"+id))
		} else if s.do("RPOP", "jobs:"+id).Err() == nil {
			s.do("LPUSH", "done:"+id, id)
		}
	})},
	{"ignored error", forOrders(func(s shop, id string) {
		if s.do("HSET", "paid", id, 1).Err() == nil || !isEdited("fix") {
			s.expect("a confirmed payment is stored", func() bool { return s.count("HEXISTS", "paid", id) == 1 })
		}
	})},
	{"late write", forOrders(func(s shop, id string) {
		write := func(version int) error {
			if isEdited("fix") {
				return s.do("ZADD", "versions", "GT", version, id).Err()
			}
			return s.do("ZADD", "versions", version, id).Err()
		}
		_ = write(1)
		if write(2) == nil {
			s.expect("the last version stays", func() bool { return fmt.Sprint(s.do("ZSCORE", "versions", id).Val()) == "2" })
		}
	})},
	{"error as a miss", forOrders(func(s shop, id string) {
		if s.do("HSET", "credit", id, 5).Err() != nil {
			return
		}
		s.expect("credit is kept", func() bool { return s.count("HGET", "credit", id) == 5 })
		if err := s.do("HGET", "credit", id).Err(); errors.Is(err, redis.Nil) || err != nil && !isEdited("fix") {
			sleep(s.Context(), 10*time.Second)
			s.do("HSET", "credit", id, 0)
		}
	})},
	{"small allowance", withLease(func(l *lease) { l.Allowance = 10 * time.Millisecond })},
	{"ignored renewal", withLease(func(l *lease) { l.RenewTo, l.RenewAllowance, l.IgnoresFailure = l.TTL, time.Second, true })},
}

func checkEdited(t *testing.T, run func(shop)) {
	simtest.Check(t, sim.Service().Durable().Without("step").Drift(subjectDrift), func(p *sim.Process) {
		s := shop{p, simredis.Client(p, "A")}
		if isEdited("start") {
			sleep(p.Context(), 1500*time.Millisecond)
		}
		if isEdited("goroutine") {
			go s.do("GET", "settings")
		}
		run(s)
	})
}

// runEdited runs a test as a child in a folder, and returns its output.
func runEdited(t *testing.T, folder, edits string, flags ...string) (out string, hasFailed bool) {
	cmd := child.Command(t)
	cmd.Path, _ = filepath.Abs(cmd.Path)
	cmd.Dir, cmd.Env = folder, append(cmd.Env, editsVariable+"="+edits)
	cmd.Args = append(append(cmd.Args, "-test.v=false", "-test.run="+cmdline.RunPattern(t.Name())), flags...)
	text, err := cmd.CombinedOutput()
	return string(text), err != nil
}

// saveFailure returns the file of a failure. Only seed 1 gets the aimed faults: the others search a shard that has none.
func saveFailure(t *testing.T, seed int) (file string) {
	folder := t.TempDir()
	flags := []string{"-rapid.nofailfile=false", fmt.Sprint("-rapid.seed=", seed)}
	if seed > 1 {
		flags = append(flags, "-driftlock.shard=997/1000", "-rapid.checks=1000000", "-driftlock.records="+folder)
	}
	out, _ := runEdited(t, folder, "", flags...)
	files, _ := filepath.Glob(filepath.Join(folder, "testdata/driftlock/*/*.json"))
	if len(files) != 1 || strings.Contains(out, "may not reproduce") {
		t.Fatalf("seed %d has saved %q:\n%s", seed, files, out)
	}
	return files[0]
}

func TestSavedFailureSurvivesEdits(t *testing.T) {
	machines.Need(t)
	programs, seeds, editsPerFile := buggyPrograms[:3], 2, 2
	if testkit.IsLong() {
		programs, seeds, editsPerFile = buggyPrograms, 4, 5
	}
	drawEdits := rapid.SliceOfNDistinct(rapid.SampledFrom(harmlessEdits), 1, 3, rapid.ID)
	var replays, asTheyAre, nearby int
	for _, program := range programs {
		t.Run(program.name, func(t *testing.T) {
			if child.Is() {
				checkEdited(t, program.run)
				return
			}
			for seed := 1; seed <= seeds; seed++ {
				file := saveFailure(t, seed)
				rerun := []string{"-rapid.failfile=" + file, "-rapid.shrinktime=0s"}
				for range editsPerFile {
					replays++
					edits := strings.Join(drawEdits.Example(replays), " ")
					switch out, _ := runEdited(t, t.TempDir(), edits, rerun...); {
					case strings.Contains(out, " in a scenario near "+file):
						nearby++
					case strings.Contains(out, " in "+file):
						asTheyAre++
					default:
						text, _ := os.ReadFile(file)
						t.Logf("the edits %q have hidden the bug:\n%s%s", edits, text, out)
					}
				}
				out, hasFailed := runEdited(t, t.TempDir(), "fix", rerun...)
				hasSearched := strings.Contains(out, "scenarios near it") || strings.Contains(out, "tried at similar calls")
				if hasFailed || !hasSearched {
					t.Errorf("seed %d, after the fix:\n%s", seed, out)
				}
			}
		})
	}
	t.Logf("of %d replays after an edit, %d failed as they were, and %d nearby", replays, asTheyAre, nearby)
	// A fault with a fixed time may miss code that starts later or asks more. Each file with such a fault costs several replays.
	if 100*(asTheyAre+nearby) < 93*replays {
		t.Error("want 93 of 100 to fail")
	}
}
