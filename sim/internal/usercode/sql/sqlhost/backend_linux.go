package sqlhost

import (
	"fmt"
	"slices"
	"time"
)

// A Backend is a process or a thread of the server that runs only during Resume. Most serve one connection.
type Backend struct {
	*Slot
	Unsent []byte // is its input for the next turn
	Exited bool

	socket Descriptor // for which the server has started it; the bytes go through the slot's mailboxes
	turns  turns
}

// Connect starts a backend in a slot that has had some before it in this run.
func (p *Process) Connect(n, before int, seed uint64) (_ *Backend, err error) {
	b := &Backend{Slot: &p.Memory.slots[n], turns: noTurns}
	b.connection.reset()
	b.signals.Store(0)
	b.Question = 0
	b.ID, b.Random, b.Commits, p.Memory.Next = int64(FirstID+n+Slots*before), ^seed, 0, int64(n)
	defer func() { p.Memory.Next = RealBackend }()
	if b.socket, err = Dial(p.Socket()); err == nil {
		b.turns, err = acceptTurns(p.gate, b.socket)
	}
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("%w: %w", ErrDied, err)
	}
	b.Exited = !b.turns.awaitRest()
	return b, nil
}

// AwaitHelper returns the backend without a connection that the server starts by itself, before any other. It gives up
// when the server ends a connection.
func (p *Process) AwaitHelper(conn Descriptor) (*Backend, error) {
	turns, err := acceptTurns(p.gate, conn)
	if err != nil {
		return nil, err
	}
	return &Backend{Slot: &p.Memory.helper, Exited: !turns.awaitRest(), socket: -1, turns: turns}, nil
}

// Resume lets the backend run until it waits for something, and returns what it has said.
func (b *Backend) Resume() (said []byte) {
	for again := true; again && !b.Exited; {
		b.Unsent = b.in.put(b.Unsent)
		b.queued = int64(len(b.Unsent))
		b.turns.give()
		b.Exited = !b.turns.awaitRest()
		again = b.out.isFull() || len(b.Unsent) > 0 && !b.in.isFull()
		said = append(said, b.out.take()...)
	}
	return said
}

// HangUp shows the backend that its client is gone, after what that has sent.
func (b *Backend) HangUp() { b.hungUp = 1 }

// AwaitExit runs backends that have a reason to exit until they have, and closes them.
func AwaitExit(backends ...*Backend) {
	for _, b := range backends {
		b.Unsent = nil
	}
	for left := slices.Clone(backends); len(left) > 0; {
		for _, b := range left {
			b.Resume()
		}
		if left = slices.DeleteFunc(left, func(b *Backend) bool { return b.Exited }); len(left) > 0 {
			realSleep(time.Millisecond) // it may need another part of the server first
		}
	}
	for _, b := range backends {
		b.Close()
	}
}

// Close frees the backend's slot.
func (b *Backend) Close() {
	b.ID = 0
	b.socket.Close()
	b.turns.close()
}
