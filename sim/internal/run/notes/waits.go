package notes

import (
	"sync/atomic"
	"time"

	"driftlock/sim/internal/goruntime/callsite"
)

// This file has what a run notes about code that still waits at the end of its recovery period.

// Waits are taken before the end of the run frees anything.
type Waits struct {
	Actions []WaitingAction
	Call    *WaitingCall // nil: none
	Leaks   []Leak
	Piles   []Pile // only in a run with probes
}

// Programs says how the clients' programs stand at the end of the recovery period. Each field has a bit for each client.
type Programs struct {
	Down     uint64 // it has ended, and has not started again
	WasDown  uint64 // it has ended at some time
	Returned uint64 // its workload has returned by itself
}

// A Pile is goroutines of any clients that one go statement has started since the probes began, and that are still there.
type Pile struct {
	Count       int
	Sends       bool   // the oldest is blocked in a channel send
	First, Last int64  // when the oldest and the youngest began
	Trace       string // the stack trace of the oldest
}

// Line returns the line at which the oldest goroutine waits.
func (p Pile) Line() string { return callsite.InnermostLine(callsite.Parse(p.Trace)) }

// A WaitingAction is a step of simtest.Repeat that has not returned.
type WaitingAction struct {
	Process string
	Name    string // "" for the check of the invariant
	Since   time.Duration
	Trace   string // the stack trace of its goroutine
}

// A WaitingCall is one whose connection has gone silent, and which its client has neither used nor given up since.
type WaitingCall struct {
	Call        int    // its number in the history
	CallerReads bool   // the goroutine that has made the call reads from the connection
	Trace       string // the stack trace of that goroutine, or ""
	Deadline    *Timer // of a context that the goroutine or its creator has made before the call, or nil
}

// A Leak is goroutines of one program that were started one after another, and all wait at one line. With
// config.Config.IsEndless they may wait anywhere.
type Leak struct {
	Client      string
	GoStatement uintptr
	Count       int
	Sends       bool   // they are blocked in a channel send
	Trace       string // the stack trace of one
}

// A Silence follows the connection that the first silence of a run has hit. Its methods do nothing on nil, and any
// goroutine may call them.
type Silence struct {
	Call      int
	At        int64
	Goroutine string // that has made the call
	Deadline  *Timer
	IsAlive   func() bool // the program that has made it

	isClaimed            bool
	isOver, callerIsHere atomic.Bool
}

// ClaimSilence returns the silence that has just hit the caller's connection, or nil.
func (n *Notes) ClaimSilence() *Silence {
	if n == nil || n.Silence == nil || n.Silence.isClaimed {
		return nil
	}
	n.Silence.isClaimed = true
	return n.Silence
}

// End notes that the client has closed the connection, or has stopped waiting for a read.
func (s *Silence) End() {
	if s != nil {
		s.isOver.Store(true)
	}
}

// Writes notes a write of the client. One that comes later shows that the client gets on, and lets TCP time out.
func (s *Silence) Writes(now int64) {
	if s != nil && now > s.At {
		s.End()
	}
}

// Reads notes that the calling goroutine waits for data.
func (s *Silence) Reads() {
	if s != nil && callsite.Goroutine() == s.Goroutine {
		s.callerIsHere.Store(true)
	}
}

// Stuck returns the call if it may still wait, and otherwise nil.
func (s *Silence) Stuck() *WaitingCall {
	if s == nil || s.isOver.Load() || !s.IsAlive() {
		return nil
	}
	return &WaitingCall{Call: s.Call, CallerReads: s.callerIsHere.Load(), Deadline: s.Deadline}
}
