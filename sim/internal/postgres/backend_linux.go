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
	data descriptor // its connection
	gate descriptor // that on which it takes turns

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
	b := &backend{slot: &c.memory.slots[n], gate: -1, owed: 1}
	b.signals.Store(0)
	b.pid, b.random, b.commits, c.memory.next = pid, ^seed, 0, int64(n)
	defer func() { c.memory.next = realBackend }()
	if b.data, err = dial(c.socket()); err == nil {
		err = b.acceptGate(c.gate)
	}
	if err != nil {
		b.close()
		return nil, nil, fmt.Errorf("%w: %w", errDied, err)
	}
	b.awaitRest()
	b.unsent = settings.Packet()
	return b, b.resume(), nil
}

// acceptGate waits for the new process, unless the server drops the connection.
func (b *backend) acceptGate(listener int) error {
	events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}, {Fd: int32(b.data), Events: unix.POLLIN}}
	if _, err := retry(func() (int, error) { return unix.Poll(events, -1) }); err != nil {
		return err
	}
	if events[0].Revents == 0 {
		return errors.New("it has started no backend")
	}
	gate, err := retry(func() (int, error) {
		fd, _, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
		return fd, err
	})
	b.gate = descriptor(gate)
	return err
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
	const mayBeFull = 1024 // bytes in the buffer of a socket, if each write has had only a few
	for again := true; again && !b.exited; {
		wrote := b.write()
		b.gate.Write([]byte{0}) // awaitRest sees a failure
		b.awaitRest()
		bytes := b.read()
		said = append(said, b.received.Add(bytes)...)
		again = len(bytes) >= mayBeFull || wrote > 0 && len(b.unsent) > 0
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

func (b *backend) awaitRest() {
	n, _ := b.gate.Read(make([]byte, 1))
	b.exited = n <= 0
}

// write sends as much as the socket takes.
func (b *backend) write() (n int) {
	if len(b.unsent) > 0 {
		n, _ = retry(func() (int, error) {
			return unix.SendmsgN(int(b.data), b.unsent, nil, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
		})
	}
	b.unsent = b.unsent[max(n, 0):]
	return n
}

// read returns what has arrived.
func (b *backend) read() (bytes []byte) {
	for {
		bytes = slices.Grow(bytes, max(len(bytes), 1024))
		room := bytes[len(bytes):cap(bytes)]
		n, _ := retry(func() (int, error) {
			n, _, err := unix.Recvfrom(int(b.data), room, unix.MSG_DONTWAIT)
			return n, err
		})
		if bytes = bytes[:len(bytes)+max(n, 0)]; n < len(room) {
			return bytes
		}
	}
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
	unix.Shutdown(int(b.data), unix.SHUT_WR) // if it fails, the backend is gone too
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
	b.data.Close()
	b.gate.Close()
}
