package sqlhost

import (
	"net"
	"time"
)

// A Session is a simulated connection with its backend. Its methods but Receive are called within Host.Do.
type Session struct {
	*Backend
	Host *Host
	Seed uint64 // for the backend's random numbers

	// Run gives the backend a turn, and ends with Pass. The dialect sets it.
	Run func()

	n      int // its slot
	conn   net.Conn
	began  int64 // the wall clock at its last request
	isLate bool
	alarm  *time.Timer
}

// IsOpen reports whether the session still has its backend.
func (c *Session) IsOpen() bool { return c.Host.sessions[c.n] == c }

// Receive hands what the client sends to take, within Host.Do, until either side has ended the session. Take reports whether
// the client has said that it leaves.
func (c *Session) Receive(take func(b []byte, hungUp bool) (leaves bool)) {
	for buffer, open := make([]byte, 4096), true; open; {
		n, err := c.conn.Read(buffer)
		open = false
		c.Host.Do(func() {
			leaves := c.IsOpen() && take(buffer[:n], err != nil)
			c.Host.RunWoken()
			open = c.IsOpen() && !leaves && err == nil
		})
	}
}

// BeginRequest makes the wall clock tick, if the request that the backend gets next would otherwise repeat a reading.
func (c *Session) BeginRequest() { c.began = c.Host.Memory.beginRequest(c.began) }

// wakeUp is for a goroutine that has waited. Unless the session has ended meanwhile, it gives the backend a turn.
func (c *Session) wakeUp() {
	if c.IsOpen() {
		c.Run()
		c.Host.RunWoken()
	}
}

// CommitIsDue is for a session that is about to commit writes. It returns nil, unless the scenario makes that commit late.
func (c *Session) CommitIsDue() <-chan struct{} { return c.Host.program.Commits(c.conn.RemoteAddr()) }

// TimesOut is for a session that is about to execute a statement. It reports whether the scenario makes that time out.
func (c *Session) TimesOut() bool { return c.Host.program.TimesOut(c.conn.RemoteAddr()) }

// AwaitCommit makes the session late until its commit is due. Then it runs again.
func (c *Session) AwaitCommit(due <-chan struct{}) {
	c.isLate = true
	go func() {
		select {
		case <-due:
		case <-c.Host.ended:
		}
		c.Host.Do(func() {
			if c.IsOpen() {
				c.Commits, c.isLate = 0, false
			}
			c.wakeUp()
		})
	}()
}

// IsLate reports whether the session's commit waits for a fault to end.
func (c *Session) IsLate() bool { return c.isLate }

// Pass sends the client what the backend has said, in one write, and sets the backend's next alarm.
func (c *Session) Pass(said []byte) {
	c.write(said)
	if c.alarm != nil {
		c.alarm.Stop()
	}
	switch {
	case c.Exited:
		c.conn.Close()
		c.Close()
		c.Host.sessions[c.n] = nil
	case c.Wake != Never:
		c.alarm = c.Host.At(c.Wake, c.wakeUp)
	}
}

func (c *Session) write(b []byte) {
	if len(b) > 0 {
		c.conn.Write(b) // a client that is gone is noticed by its reader
	}
}
