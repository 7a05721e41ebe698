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

// This file talks to backends. It uses package unix, whose calls stay real in a run.

// A backend is a process of the server that serves one connection, and that runs only during resume.
type backend struct {
	*slot
	cluster    *cluster
	data, gate int // its connection, and that on which it takes turns
	startup    string
	greeting   []wire.Message // its answer to that

	unsent   []byte
	received wire.Stream

	owed          int  // how often it has yet to say Ready
	unsynced      bool // it has had messages since the last that asks for that
	inTransaction bool
	exited        bool
	dismissed     bool // it has said why it exits, or was given a reason
	used          bool // it has state that no command takes back
}

var errDied = errors.New("the server has died")

// connect starts a backend in a slot.
func (c *cluster) connect(n int, settings wire.Settings) (*backend, error) {
	b := &backend{slot: &c.memory.slots[n], cluster: c, gate: -1, startup: string(settings.Packet()), owed: 1}
	b.signals.Store(0)
	c.memory.next = int64(n)
	defer func() { c.memory.next = realBackend }()
	var err error
	if b.data, err = unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return nil, err
	}
	if err = unix.Connect(b.data, &unix.SockaddrUnix{Name: c.socket()}); err == nil {
		err = b.acceptGate()
	}
	if err != nil {
		b.close()
		return nil, fmt.Errorf("%w: %w", errDied, err)
	}
	b.awaitRest()
	b.unsent = []byte(b.startup)
	b.greeting = b.resume()
	return b, nil
}

// acceptGate waits for the new process, unless the server drops the connection.
func (b *backend) acceptGate() error {
	events := []unix.PollFd{{Fd: int32(b.cluster.gate), Events: unix.POLLIN}, {Fd: int32(b.data), Events: unix.POLLIN}}
	if _, err := retry(func() (int, error) { return unix.Poll(events, -1) }); err != nil {
		return err
	}
	if events[0].Revents == 0 {
		return errors.New("it has started no backend")
	}
	var err error
	b.gate, err = retry(func() (int, error) {
		fd, _, err := unix.Accept4(b.cluster.gate, unix.SOCK_CLOEXEC)
		return fd, err
	})
	return err
}

// send queues a message for the next turn.
func (b *backend) send(m wire.Message) {
	const ofCopy = "dcf" // a query has begun that, and its Ready is owed
	b.unsent = append(b.unsent, m...)
	if m.AsksForReady() {
		b.owed, b.unsynced = b.owed+1, false
	} else if !strings.ContainsRune(ofCopy, rune(m.Kind())) {
		b.unsynced = true
	}
}

// isIdle reports whether the backend waits for its next query.
func (b *backend) isIdle() bool { return b.owed == 0 && !b.unsynced && !b.exited }

// hasCrashed reports whether the backend has exited without a reason. The server then ends too.
func (b *backend) hasCrashed() bool { return b.exited && !b.dismissed }

// resume lets the backend run until it waits for something, and returns what it has said.
func (b *backend) resume() (said []wire.Message) {
	const mayBeFull = 1024 // bytes in the buffer of a socket, if each write has had only a few
	for again := true; again && !b.exited; {
		wrote := b.write()
		retry(func() (int, error) { return unix.SendmsgN(b.gate, []byte{0}, nil, nil, unix.MSG_NOSIGNAL) }) // awaitRest sees a failure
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
	n, _ := retry(func() (int, error) { return unix.Read(b.gate, make([]byte, 1)) })
	b.exited = n <= 0
}

// write sends as much as the socket takes.
func (b *backend) write() (n int) {
	if len(b.unsent) > 0 {
		n, _ = retry(func() (int, error) {
			return unix.SendmsgN(b.data, b.unsent, nil, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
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
			n, _, err := unix.Recvfrom(b.data, room, unix.MSG_DONTWAIT)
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

// renew makes a backend forget the time and the random numbers of its last session. It exits if it has been idle for too long.
func (b *backend) renew(seed uint64) {
	if b.random = seed; !b.exited {
		b.signals.Store(1 << unix.SIGALRM)                         // PostgreSQL sets no alarm while it expects an earlier one
		b.query(fmt.Sprintf("SELECT setseed(0.%d)", uint32(seed))) // it fails only with an exit
	}
}

// closeInput shows the backend that its client is gone.
func (b *backend) closeInput() {
	b.dismissed = true
	unix.Shutdown(b.data, unix.SHUT_WR) // if it fails, the backend is gone too
}

// end returns when the backend has exited, and so has released its locks. It may be nil.
func (b *backend) end() {
	if b == nil {
		return
	}
	b.unsent, b.dismissed = nil, true
	for b.signal(unix.SIGTERM); !b.exited; {
		if b.resume(); !b.exited { // it may need another process of the server first
			realSleep(time.Millisecond)
		}
	}
	b.close()
}

func (b *backend) close() {
	unix.Close(b.data)
	unix.Close(b.gate)
}

// realSleep is real in a run too. A signal may cut it short.
func realSleep(d time.Duration) { unix.Nanosleep(new(unix.NsecToTimespec(int64(d))), nil) }

// retry repeats a system call that a signal has interrupted.
func retry(call func() (int, error)) (int, error) {
	for {
		if n, err := call(); err != unix.EINTR {
			return n, err
		}
	}
}
