package sqlnode

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"

	"github.com/jonboulle/clockwork"
)

// A session is one connection during one batch.
type session struct {
	*Node
	conn     *sql.Conn
	broken   error                 // a statement got no answer, so nothing more is sent
	conflict atomic.Pointer[error] // why the request in flight was last retried
}

// do executes one request.
func (s *session) do(ctx context.Context, r *redlock.Request) redlock.Reply {
	if err := check(r); err != nil {
		return redlock.Reply{Err: err}
	}
	s.conflict.Store(nil)
	var reply redlock.Reply
	err := s.retry(ctx, func() (err error) {
		switch r.Op {
		case redlock.OpAcquire:
			reply, err = s.acquire(ctx, r)
		case redlock.OpExtend:
			reply, err = s.extend(ctx, r)
		case redlock.OpRelease:
			reply, err = s.release(ctx, r)
		}
		return err
	})
	if err != nil {
		return redlock.Reply{Err: err}
	}
	return reply
}

// retry calls f again while the database undoes it because of other statements. If the database did
// not answer, the error wraps redlock.ErrNoAnswer. That holds for driver.ErrBadConn too: it should mean
// that nothing was sent, but lib/pq and pgx also return it when a reply is cut off.
func (s *session) retry(ctx context.Context, f func() error) error {
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		err := f()
		if err == nil || errors.Is(err, sqltext.ErrAutocommit) {
			return err
		}
		switch s.dialect.FaultOf(err) {
		case dialect.Answered:
			return err
		case dialect.Unknown:
			s.broken = err
			return fmt.Errorf("%w: %w", redlock.ErrNoAnswer, err)
		}
		s.conflict.Store(&err)
		if clock.Sleep(ctx, clockwork.NewRealClock(), pause) != nil {
			s.broken = err
			return fmt.Errorf("%w: %w", redlock.ErrNoAnswer, err)
		}
	}
}

// acquire sets the key if it is free and the fencing token, if there is one, is high enough.
func (s *session) acquire(ctx context.Context, r *redlock.Request) (redlock.Reply, error) {
	s.fenced.Store(r.Fence > 0)
	changed, existed, err := s.upsert(ctx, r)
	if err != nil {
		return redlock.Reply{}, err
	}
	if changed == s.sql.granted {
		return redlock.Reply{Status: redlock.Done, Fence: r.Fence}, nil
	}
	row, err := s.look(ctx, r)
	reply := redlock.Reply{Status: redlock.Others, Fence: row.fence}
	if r.Fence == 0 {
		reply.Fence = 0
	}
	switch {
	case err != nil:
		return redlock.Reply{}, err
	case row.mine && row.alive && changed > 0 && !existed:
		reply.Status = redlock.Done
	case row.mine && row.alive:
		reply.Status = redlock.Ours
	case !row.alive && r.Fence > 0 && r.Fence <= row.fence:
		reply.Status = redlock.Gone
	}
	return reply, nil // Others may not be true any more, but was
}

// upsert sends the statement of an acquire. Only MySQL says whether the row existed.
func (s *session) upsert(ctx context.Context, r *redlock.Request) (changed int64, existed bool, err error) {
	const constraintViolated = "23000"
	args := s.sql.acquire.Args(dialect.Key(r.Key), []byte(r.Owner), r.TTL.Milliseconds(), int64(r.Fence))
	res, err := s.conn.ExecContext(ctx, s.sql.acquire.Text, args...)
	if dialect.State(err) == constraintViolated {
		if _, why := s.look(ctx, r); errors.Is(why, sqltext.ErrAutocommit) {
			err = why
		}
	}
	if err != nil {
		return 0, false, err
	}
	if s.dialect == dialect.MySQL {
		mark, _ := res.LastInsertId()
		existed = mark == 1
	}
	changed, err = res.RowsAffected()
	return changed, existed, err
}

// extend lets the key live for at least the TTL from now.
func (s *session) extend(ctx context.Context, r *redlock.Request) (redlock.Reply, error) {
	changed, err := s.exec(ctx, s.sql.extend, dialect.Key(r.Key), []byte(r.Owner), r.TTL.Milliseconds())
	if err != nil || changed > 0 {
		return redlock.Reply{Status: redlock.Done}, err
	}
	row, err := s.look(ctx, r)
	return refused(row), err
}

// release frees the key. It deletes the row, or lets it expire if it has a fencing token.
func (s *session) release(ctx context.Context, r *redlock.Request) (redlock.Reply, error) {
	statements := [...]dialect.Statement{s.sql.delete, s.sql.end}
	if s.fenced.Load() {
		statements[0], statements[1] = statements[1], statements[0]
	}
	for _, st := range statements {
		changed, err := s.exec(ctx, st, dialect.Key(r.Key), []byte(r.Owner))
		if err != nil || changed > 0 {
			return redlock.Reply{Status: redlock.Done}, err
		}
		if row, err := s.look(ctx, r); err != nil || !row.mine || !row.alive {
			return refused(row), err
		}
	}
	return redlock.Reply{Status: redlock.Gone}, nil // it has expired in the meantime
}

// refused returns the reply to a request about a key that its owner does not hold.
func refused(row row) redlock.Reply {
	if row.alive && !row.mine {
		return redlock.Reply{Status: redlock.Others}
	}
	return redlock.Reply{Status: redlock.Gone}
}

// A row is the row of a key, as the owner of a request sees it. The zero row stands for none.
type row struct {
	mine, alive bool
	fence       uint64
}

func (s *session) look(ctx context.Context, r *redlock.Request) (row, error) {
	var owner []byte
	var alive, fence int64
	var commits bool
	result := s.conn.QueryRowContext(ctx, s.sql.look.Text, s.sql.look.Args(dialect.Key(r.Key))...)
	err := result.Scan(&owner, &alive, &fence, &commits)
	if err == nil && !commits {
		err = sqltext.ErrAutocommit
	}
	return row{string(owner) == r.Owner, alive == 1, uint64(fence)}, err
}

// exec executes a statement and returns how many rows it changed.
func (s *session) exec(ctx context.Context, st dialect.Statement, args ...any) (int64, error) {
	res, err := s.conn.ExecContext(ctx, st.Text, st.Args(args...)...)
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}
