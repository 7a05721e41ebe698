package tcp

import (
	"math"
	"syscall"

	"driftlock/sim/internal/base/fault"
)

// This file lets a writer wait for its reader, and ends a connection on which nothing is acknowledged any more.

// Room returns how many bytes the socket takes now. If that is none, it calls Wake when there may be more.
func (s *Socket) Room() int {
	size := s.bufferSize()
	if size == 0 {
		return math.MaxInt
	}
	if s.lacksRoom = s.unread >= size; s.lacksRoom && (s.eof || s.readShut) && s.peer.closed { // it has closed with unread data
		s.reset()
	}
	return max(0, size-s.unread)
}

// bufferSize returns 0 if the buffer has no limit. That of a store has none, because its real server does not wait.
func (s *Socket) bufferSize() int {
	service := s.network.cluster.Scenario.Service
	if service == nil || s.Client.Conf.Store != "" {
		return 0
	}
	return service.SocketBuffer
}

// wasRead is notified that the other end has read some bytes. The socket may be nil.
func (s *Socket) wasRead(n int) {
	if s == nil || n == 0 {
		return
	}
	s.unread -= n
	if s.lacksRoom {
		s.lacksRoom = false
		s.wake()
	}
}

// swallow is notified that a silence has taken data of the socket.
func (s *Socket) swallow() {
	if s.timesOutAt != 0 || s.bufferSize() == 0 {
		return
	}
	c := s.network.cluster
	s.timesOutAt = s.Client.After(c.Now, fault.SilenceTimeout)
	c.Schedule(s.timesOutAt, func() {
		if s.lacksRoom {
			s.wake()
		}
	})
}

// TimesOut ends a silent connection whose data has not been acknowledged for a quarter of an hour, and reports whether it has.
// Only a writer asks. So a caller that awaits a reply without a deadline waits for good, which is what a test should see.
func (s *Socket) TimesOut() bool {
	if s.timesOutAt == 0 || s.network.cluster.Now < s.timesOutAt || s.err != nil {
		return false
	}
	s.fail(syscall.ETIMEDOUT)
	s.abort()
	return true
}
