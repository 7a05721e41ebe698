package sqlhost

import "slices"

// A connection replaces a backend's socket. It lies in shared memory, and needs no mutex, because the simulator and
// the backend take turns. Its layout is as in preload/turns.h.
type connection struct {
	hungUp  int64   // 1 once the client has closed it
	queued  int64   // how many bytes wait for room; the backend reads the end of the stream only after them
	in, out mailbox // to and from the backend
}

func (c *connection) reset() {
	c.hungUp, c.queued = 0, 0
	c.in.clear()
	c.out.clear()
}

// A mailbox carries bytes in one direction.
type mailbox struct {
	from, to int64 // the unread bytes
	bytes    [16 << 10]byte
}

func (m *mailbox) unread() []byte { return m.bytes[m.from:m.to] }

func (m *mailbox) isFull() bool { return len(m.unread()) == len(m.bytes) }

func (m *mailbox) clear() { m.from, m.to = 0, 0 }

// put adds as many bytes as fit, and returns the rest.
func (m *mailbox) put(bytes []byte) (rest []byte) {
	kept := copy(m.bytes[:], m.unread())
	added := copy(m.bytes[kept:], bytes)
	m.from, m.to = 0, int64(kept+added)
	return bytes[added:]
}

// take empties the mailbox.
func (m *mailbox) take() []byte {
	bytes := slices.Clone(m.unread())
	m.clear()
	return bytes
}
