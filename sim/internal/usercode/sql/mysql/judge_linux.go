package mysql

import (
	"slices"
	"time"

	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// A judge is the thread with which Oracle's MySQL finds deadlocks, and ends waits for rows once a second. It takes turns. The
// methods do nothing for nil, because in MariaDB each session does that for itself.
type judge struct {
	*sqlhost.Backend
	lastTurn int64 // on the server's monotonic clock
	waiters  []*session
	alarm    *time.Timer
}

func (j *judge) turn(m *sqlhost.Memory) {
	j.lastTurn = m.Epoch + m.Mono
	j.Resume()
}

// startUp makes the judge's seconds begin now. It remembers when it has last looked, so its clock must never go back.
func (j *judge) startUp(m *sqlhost.Memory) {
	if j == nil {
		return
	}
	const second = int64(time.Second)
	m.Epoch = (j.lastTurn/second + 10) * second
	j.waiters, j.alarm = nil, nil
	j.turn(m)
}

// follow is called after each turn of a session.
func (j *judge) follow(c *session) {
	if j == nil {
		return
	}
	if !slices.Contains(j.waiters, c) {
		j.waiters = append(j.waiters, c)
	}
	j.attend(c.Host)
}

// attend gives the judge its turns. Its seconds pass only while a statement waits, so an idle server costs nothing.
func (j *judge) attend(h *sqlhost.Host) {
	j.waiters = slices.DeleteFunc(j.waiters, func(c *session) bool { return !c.IsOpen() || c.talk.TakesInput() })
	for !j.Exited && (j.IsWoken() || len(j.waiters) > 0 && j.Wake <= h.Memory.Mono) {
		j.turn(h.Memory)
	}
	if j.alarm != nil {
		j.alarm.Stop()
	}
	if len(j.waiters) > 0 && !j.Exited {
		j.alarm = h.At(j.Wake, func() {
			j.attend(h)
			h.RunWoken()
		})
	}
}
