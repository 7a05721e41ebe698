package operations

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// follow runs a procedure as it is written, which must do no harm, and once with each mistake, which must.
func follow(t *testing.T, procedure func(t *testing.T, d *deployment)) {
	t.Parallel()
	for m, want := range map[mistake][]harm{
		noMistake: nil,
		noRaise:   {repeatedToken},
		noWait:    {overlap, repeatedTick},
	} {
		t.Run(string(m), func(t *testing.T) {
			if m != noMistake {
				testkit.Thorough(t)
			}
			t.Parallel()
			d := newDeployment(t, m)
			procedure(t, d)
			d.mu.Lock()
			defer d.mu.Unlock()
			t.Logf("%d grants; harms: %v", d.grants, d.harms)
			if m == noMistake && len(d.harms) > 0 {
				t.Errorf("the procedure is not safe: %v", d.harms)
			}
			for _, h := range want {
				if d.harms[h] == "" {
					t.Errorf("the test does not see %s, so it would not notice that this step is missing", h)
				}
			}
		})
	}
}

// In each test, the rare keys are used on the first majority before the change, and on the last one after it. Those two
// share no server that has kept its data.

func TestReplaceAtTheSameAddress(t *testing.T) {
	follow(t, func(t *testing.T, d *deployment) {
		all := startServers(t, 4)
		list, fresh := all[:3], all[3]
		workers := d.startWorkers(list)
		d.startRareKeys(list)

		list[1].lose(t)
		d.awaitJobs(workers[wholeList])
		d.exportServers([]*server{list[0], fresh, list[2]})
		d.pasteWaiting(blocks(t, "Replace a server", 1)[0])
		fresh.takeOver(t, list[1])

		d.useRareKeys(list, lastMajority)
		d.awaitJobs(workers...)
	})
}

func TestReplaceAtAnotherAddress(t *testing.T) {
	testkit.Thorough(t)
	follow(t, func(t *testing.T, d *deployment) {
		all := startServers(t, 4)
		list, next := all[:3], []*server{all[0], all[3], all[2]}
		workers := d.startWorkers(list)
		d.startRareKeys(list)

		list[1].lose(t)
		d.exportServers(next)
		d.pasteWaiting(blocks(t, "Replace a server", 1)[0])
		d.deploy(workers, next)

		d.useRareKeys(next, lastMajority)
	})
}

func TestLoseTheOnlyServer(t *testing.T) {
	testkit.Thorough(t)
	follow(t, loseMajorityOf(1))
}

func TestLoseAMajority(t *testing.T) {
	testkit.Thorough(t)
	follow(t, loseMajorityOf(3))
}

// loseMajorityOf loses the first majority of n servers. The workers keep trying throughout.
func loseMajorityOf(n int) func(*testing.T, *deployment) {
	return func(t *testing.T, d *deployment) {
		list, fresh := startServers(t, n), startServers(t, n/2+1)
		workers := d.startWorkers(list)
		d.startRareKeys(list)
		d.mu.Lock()
		names, highest := slices.Sorted(maps.Keys(d.highest)), slices.Max(slices.Collect(maps.Values(d.highest)))
		d.mu.Unlock()
		d.skipTokens(list, highest+1_000_000) // for a holder that is paused before it reaches the store
		lock := d.newLock(d.nodes(list, firstMajority))
		await(t, "a job", func() bool { return d.work(t.Context(), lock, "rare job") })

		for _, s := range list[:len(fresh)] {
			s.lose(t)
		}
		commands := blocks(t, "Recover from losing a majority", 2)
		d.exportServers(slices.Concat(fresh, list[len(fresh):]))
		d.pasteWaiting(commands[0])
		d.save("locks.txt", strings.Join(names, "\n")+"\n")
		d.export("HIGHEST", fmt.Sprint(highest))
		d.paste(commands[1])
		for i, s := range fresh {
			s.takeOver(t, list[i])
		}

		d.useRareKeys(list, lastMajority)
		d.awaitJobs(workers...)
	}
}

// TestAddAndRemove goes through lists of one to four servers, until the first two servers are gone.
func TestAddAndRemove(t *testing.T) {
	testkit.Thorough(t)
	follow(t, func(t *testing.T, d *deployment) {
		all := startServers(t, 4)
		lists := [][]*server{all[:1], all[:2], all[:3], all[:4], all[1:], all[2:]}
		workers := d.startWorkers(lists[0])
		d.startRareKeys(lists[0])
		for _, next := range lists[1:] {
			d.deploy(workers, next)
			d.exportServers(next)
			d.pasteWaiting(blocks(t, "Add or remove servers", 1)[0])
		}
		all[0].lose(t)
		all[1].lose(t)

		d.useRareKeys(all[2:], lastMajority)
		d.awaitJobs(workers...)
	})
}

// TestMarkLivesForThreeTicks pins what the manual says about WAIT.
func TestMarkLivesForThreeTicks(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, noWait)
	list, ctx := startServers(t, 1), t.Context()
	lock := d.newLock(d.nodes(list, wholeList))
	await(t, "a scheduled job", func() bool { return d.runScheduled(ctx, lock, "job") })

	client := list[0].connect(t)
	marks := client.Keys(ctx, "job@*").Val()
	if len(marks) != 1 {
		t.Fatalf("the marks are %q, want one", marks)
	}
	if left := client.PTTL(ctx, marks[0]).Val(); left > 3*d.tick || left < 2*d.tick {
		t.Errorf("with a tick of %v, the mark lives for %v", d.tick, left.Round(time.Minute))
	}
}
