package operations

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

// patience is how long a test waits for something that must happen. No result depends on how long anything takes.
const patience = 2 * time.Minute

// A mistake is a step that the operator leaves out.
type mistake string

const (
	noMistake mistake = "as written"
	noRaise   mistake = "without raising the tokens"
	noWait    mistake = "without the wait"
)

// A harm is what a procedure must prevent.
type harm string

const (
	overlap       harm = "two holders"
	repeatedToken harm = "a token that does not rise"
	repeatedTick  harm = "a job that runs twice in a tick"
)

// A deployment is an application with its operator. It checks each grant that a process gets.
type deployment struct {
	*terminal
	tick  time.Duration // of the scheduled job; no key lives for longer than three
	wait  time.Duration // WAIT
	began time.Time

	mu      sync.Mutex
	grants  int
	holders map[string]redlock.Token // the latest of each key
	highest map[string]uint64        // fencing token of each key
	runs    map[string]bool          // by job and tick
	harms   map[harm]string          // an example of each
}

func newDeployment(t *testing.T, m mistake) *deployment {
	d := &deployment{
		terminal: newTerminal(t),
		tick:     500 * time.Millisecond,
		began:    time.Now(),
		holders:  map[string]redlock.Token{},
		highest:  map[string]uint64{},
		runs:     map[string]bool{},
		harms:    map[harm]string{},
	}
	d.wait = d.longestTTL()
	switch m {
	case noRaise:
		d.save("raise-tokens.sh", "")
	case noWait:
		d.wait = 0
		d.tick = time.Hour // so that the harm shows however slow this computer is
	}
	d.export("WAIT", fmt.Sprint(d.wait.Seconds()))
	return d
}

// pasteWaiting runs commands that must wait. Without this check, a slow test could outlast the keys in their place.
func (d *deployment) pasteWaiting(commands string) {
	d.t.Helper()
	began := time.Now()
	d.paste(commands)
	if took := time.Since(began); took < d.wait {
		d.t.Errorf("these commands took %v, less than WAIT: %s", took, commands)
	}
}

func (d *deployment) longestTTL() time.Duration { return 3 * d.tick }

// noteGrant compares a grant with the one before. It ignores a token that has expired meanwhile, because on a busy
// computer its goroutine may come after that of the next holder.
func (d *deployment) noteGrant(key string, token redlock.Token) (counted bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stillHeld := d.holders[key].Valid()
	if !token.Valid() {
		return false
	}
	if stillHeld {
		d.harms[overlap] = fmt.Sprintf("of %q", key)
	}
	fence, _ := token.Fence()
	if fence <= d.highest[key] {
		d.harms[repeatedToken] = fmt.Sprintf("%q got %d after %d", key, fence, d.highest[key])
	}
	d.holders[key], d.highest[key] = token, max(d.highest[key], fence)
	d.grants++
	return true
}

// An unreachable node is a server behind a network partition.
type unreachable string

func (u unreachable) Name() string { return string(u) }

func (unreachable) Do(_ []*redlock.Request, replies []redlock.Reply) {
	for i := range replies {
		replies[i].Err = redlock.ErrUnsent
	}
}

// A reach is the part of its list that a process can reach. The first and the last majority share as little as can be.
type reach int

const (
	firstMajority reach = iota
	lastMajority
	wholeList
)

func (d *deployment) nodes(list []*server, r reach) (nodes []redlock.Node) {
	majority := len(list)/2 + 1
	for i, s := range list {
		isCutOff := r == firstMajority && i >= majority || r == lastMajority && i < len(list)-majority
		if isCutOff {
			nodes = append(nodes, unreachable(s.Addr))
		} else {
			nodes = append(nodes, redlock.RedisNode(s.connect(d.t)))
		}
	}
	return nodes
}

// newLock returns the lock of a new process, which knows no token yet.
func (d *deployment) newLock(nodes []redlock.Node) redlock.Locker {
	lock, err := redlock.New(nodes, redlock.WithFencing(), redlock.WithNodeTimeout(time.Second))
	must(d.t, err)
	d.t.Cleanup(func() { lock.Close() })
	return lock
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}

// work makes one attempt to do a short job under a lock.
func (d *deployment) work(ctx context.Context, lock redlock.Locker, key string) (done bool) {
	token, err := lock.TryAcquire(ctx, key, min(d.longestTTL(), 2*time.Second))
	if err != nil {
		return false
	}
	defer lock.Release(ctx, key, token)
	done = d.noteGrant(key, token)
	time.Sleep(2 * time.Millisecond)
	return done
}

// A worker is a process that competes with others for the key "busy".
type worker struct {
	jobs atomic.Int64
	stop func()
}

func (d *deployment) startWorker(list []*server, r reach) *worker {
	lock := d.newLock(d.nodes(list, r))
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	w := &worker{stop: func() {
		cancel()
		running.Wait()
	}}
	d.t.Cleanup(w.stop)
	running.Go(func() {
		for ctx.Err() == nil {
			if d.work(ctx, lock, "busy") {
				w.jobs.Add(1)
			}
			time.Sleep(time.Duration(1+rand.IntN(10)) * time.Millisecond)
		}
	})
	return w
}

// startWorkers starts a worker for each reach.
func (d *deployment) startWorkers(list []*server) (workers []*worker) {
	for r := range wholeList + 1 {
		workers = append(workers, d.startWorker(list, r))
	}
	d.awaitJobs(workers...)
	return workers
}

// awaitJobs waits until each worker has done some more jobs.
func (d *deployment) awaitJobs(workers ...*worker) {
	d.t.Helper()
	for _, w := range workers {
		before := w.jobs.Load()
		await(d.t, "a worker's jobs", func() bool { return w.jobs.Load() >= before+3 })
	}
}

// deploy replaces one worker after the other with one that has this list. Old and new ones compete in between.
func (d *deployment) deploy(workers []*worker, list []*server) {
	for i := range workers {
		workers[i].stop()
		workers[i] = d.startWorker(list, reach(i))
		d.awaitJobs(workers[i])
	}
}

// startRareKeys uses the rare keys for the first time, on the first majority. The job's token is above 2⁵³.
func (d *deployment) startRareKeys(list []*server) {
	d.t.Helper()
	d.skipTokens(list, 1<<53)
	d.useRareKeys(list, firstMajority)
}

// skipTokens makes the next token of the rare job higher than that number, on the first majority.
func (d *deployment) skipTokens(list []*server, token uint64) {
	for _, s := range list[:len(list)/2+1] {
		must(d.t, s.connect(d.t).Set(d.t.Context(), redlock.FenceKey("rare job"), token, 0).Err())
	}
}

// useRareKeys uses three keys that no worker touches, so that only the procedure can carry them over to new servers. It
// does a job under the first, takes the second and leaves it to expire, and runs a scheduled job.
func (d *deployment) useRareKeys(list []*server, r reach) {
	d.t.Helper()
	ctx, nodes := d.t.Context(), d.nodes(list, r)

	lock := d.newLock(nodes)
	await(d.t, "a job", func() bool { return d.work(ctx, lock, "rare job") })

	lock = d.newLock(nodes)
	await(d.t, "a lock to keep", func() bool {
		token, err := lock.TryAcquire(ctx, "rare kept", d.longestTTL())
		return err == nil && d.noteGrant("rare kept", token)
	})

	lock = d.newLock(nodes)
	await(d.t, "a scheduled job", func() bool { return d.runScheduled(ctx, lock, "rare scheduled") })
}

// A stoppedDate is a real clock that always shows the same date, so that a test knows the tick of a call.
type stoppedDate struct {
	clockwork.Clock
	date time.Time
}

func (s stoppedDate) Now() time.Time { return s.date }

func (d *deployment) runScheduled(ctx context.Context, lock redlock.Locker, key string) (ran bool) {
	date := time.Unix(0, 0).Add(time.Since(d.began).Truncate(d.tick))
	ctx = clockwork.AddToContext(ctx, stoppedDate{clockwork.NewRealClock(), date})
	ran, _ = redlock.OncePerTick(ctx, lock, key, d.tick, func(context.Context, redlock.Token) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		run := fmt.Sprintf("%q at %v", key, date.UTC())
		if d.runs[run] {
			d.harms[repeatedTick] = run
		}
		d.runs[run] = true
		return nil
	})
	return ran
}
