package postgres

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"

	"golang.org/x/sys/unix"
)

// A backend is a process of the server, and what its messages tell about it.
type backend struct {
	*sqlhost.Backend
	received wire.Stream

	owed          int // how often it has yet to say Ready
	inTransaction bool
	dismissed     bool // it has said why it exits, or was given a reason
}

// logIn returns a backend that has just started, and its answer to the settings.
func logIn(started *sqlhost.Backend, settings wire.Settings) (_ *backend, greeting []wire.Message) {
	b := &backend{Backend: started, owed: 1}
	b.Unsent = settings.Packet()
	return b, b.resume()
}

// send queues a message for the next turn.
func (b *backend) send(m wire.Message) {
	b.Unsent = append(b.Unsent, m...)
	if m.AsksForReady() {
		b.owed++
	}
}

// isIdle reports whether the backend has answered all queries.
func (b *backend) isIdle() bool { return b.owed == 0 && !b.Exited }

// hasCrashed reports whether the backend has exited without a reason. The server then ends too.
func (b *backend) hasCrashed() bool { return b.Exited && !b.dismissed }

// resume lets the backend run until it waits for something, and returns what it has said.
func (b *backend) resume() (said []wire.Message) {
	said = b.received.Add(b.Resume())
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

// query executes statements of the simulator's own. No time passes, so it cancels one that waits.
func (b *backend) query(sql string) ([][]string, error) {
	b.send(wire.NewQuery(sql))
	said := b.resume()
	if b.owed > 0 && !b.Exited {
		b.Signal(unix.SIGINT)
		b.resume()
		return nil, sqlhost.ErrWaits
	}
	if b.hasCrashed() {
		return nil, sqlhost.ErrDied
	}
	return wire.Rows(said)
}

// These are the codes of sqlhost.Slot.Question, as in preload/hooks.c.
const (
	askTimeout = iota + 1
	timeoutIsOff
)

// hasTurnedOffTimeout reports whether the session has set statement_timeout to 0. The backend gets a turn to answer,
// without the messages that are queued. It may say something in any turn, such as a notification.
func (b *backend) hasTurnedOffTimeout() (isOff bool, said []wire.Message) {
	queued := b.Unsent
	b.Unsent, b.Question = nil, askTimeout
	said = b.resume()
	b.Unsent = queued
	return b.Question == timeoutIsOff, said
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
	b.Random = seed
	_, err := b.query(fmt.Sprintf("SELECT setseed(0.%d)", uint32(seed)))
	return err
}

// closeInput shows the backend that its client is gone.
func (b *backend) closeInput() {
	b.dismissed = true
	b.HangUp()
}

// end rolls back what the backends have in progress, and returns when they have exited. All have the signal before the
// first releases its locks, or one that waits for those would commit.
func end(backends ...*sqlhost.Backend) {
	for _, b := range backends {
		b.Signal(unix.SIGTERM)
	}
	sqlhost.AwaitExit(backends...)
}
