package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/sim/internal/postgres/wire"

	"golang.org/x/sys/unix"
)

// A backend is a process of the server that serves one connection, and that runs only during resume.
type backend struct {
	*slot
	socket descriptor // for which the server has started it; the bytes go through the slot's mailboxes
	turns  turns

	unsent   []byte
	received wire.Stream

	owed          int // how often it has yet to say Ready
	inTransaction bool
	exited        bool
	dismissed     bool // it has said why it exits, or was given a reason
}

var (
	errDied     = errors.New("the server has died")
	errComputer = errors.New("the real computer has failed the server, which is no fault of the scenario")
)

// connect starts a backend in a slot, and returns its answer to the settings.
func (c *cluster) connect(n int, pid int64, seed uint64, settings wire.Settings) (_ *backend, greeting []wire.Message, err error) {
	b := &backend{slot: &c.memory.slots[n], turns: noTurns, owed: 1}
	b.connection.reset()
	b.signals.Store(0)
	b.pid, b.random, b.commits, c.memory.next = pid, ^seed, 0, int64(n)
	defer func() { c.memory.next = realBackend }()
	if b.socket, err = dial(c.socket()); err == nil {
		b.turns, err = acceptTurns(c.gate, b.socket)
	}
	if err != nil {
		b.close()
		return nil, nil, fmt.Errorf("%w: %w", errDied, err)
	}
	b.exited = !b.turns.awaitRest()
	b.unsent = settings.Packet()
	return b, b.resume(), nil
}

// send queues a message for the next turn.
func (b *backend) send(m wire.Message) {
	b.unsent = append(b.unsent, m...)
	if m.AsksForReady() {
		b.owed++
	}
}

// isIdle reports whether the backend has answered all queries.
func (b *backend) isIdle() bool { return b.owed == 0 && !b.exited }

// hasCrashed reports whether the backend has exited without a reason. The server then ends too.
func (b *backend) hasCrashed() bool { return b.exited && !b.dismissed }

// resume lets the backend run until it waits for something, and returns what it has said.
func (b *backend) resume() (said []wire.Message) {
	for again := true; again && !b.exited; {
		b.unsent = b.in.put(b.unsent)
		b.queued = int64(len(b.unsent))
		b.turns.give()
		b.exited = !b.turns.awaitRest()
		again = b.out.isFull() || len(b.unsent) > 0 && !b.in.isFull()
		said = append(said, b.received.Add(b.out.take())...)
	}
	for _, m := range said {
		switch m.Kind() {
		case wire.Ready:
			b.owed, b.inTransaction = max(0, b.owed-1), m.InTransaction()
		case wire.Error:
			const postmasterGone = "unexpected postmaster exit"
			b.dismissed = b.dismissed || m.Err().Severity == "FATAL" && !strings.Contains(m.Err().Text, postmasterGone)
		}
	}
	return said
}

var errWaits = errors.New("it waits for a lock, or for time to pass")

// query executes statements of the simulator's own. No time passes, so it cancels one that waits.
func (b *backend) query(sql string) ([][]string, error) {
	b.send(wire.NewQuery(sql))
	said := b.resume()
	if b.owed > 0 && !b.exited {
		b.signal(unix.SIGINT)
		b.resume()
		return nil, errWaits
	}
	if b.hasCrashed() {
		return nil, errDied
	}
	return wire.Rows(said)
}

// discard makes an idle backend forget its session, and reports whether that has worked.
func (b *backend) discard() bool {
	if b.isIdle() && b.inTransaction {
		b.query("ROLLBACK") // the next one fails if this does
	}
	if !b.isIdle() {
		return false
	}
	_, err := b.query("DISCARD ALL")
	return err == nil && b.isIdle()
}

// seed decides the random numbers of an idle backend.
func (b *backend) seed(seed uint64) error {
	b.random = seed
	_, err := b.query(fmt.Sprintf("SELECT setseed(0.%d)", uint32(seed)))
	return err
}

// closeInput shows the backend that its client is gone.
func (b *backend) closeInput() {
	b.dismissed = true
	b.hungUp = 1
}

// end rolls back what the backends have in progress, and returns when they have exited. All have the signal before the
// first releases its locks, or one that waits for those would commit.
func end(backends ...*backend) {
	for _, b := range backends {
		b.unsent, b.dismissed = nil, true
		b.signal(unix.SIGTERM)
	}
	for left := slices.Clone(backends); len(left) > 0; {
		for _, b := range left {
			b.resume()
		}
		if left = slices.DeleteFunc(left, func(b *backend) bool { return b.exited }); len(left) > 0 {
			realSleep(time.Millisecond) // it may need another process of the server first
		}
	}
	for _, b := range backends {
		b.close()
	}
}

func (b *backend) close() {
	b.pid = 0
	b.socket.Close()
	b.turns.close()
}
