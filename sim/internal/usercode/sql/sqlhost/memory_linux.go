package sqlhost

import (
	"math"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These are as in preload/turns.h.
const (
	Slots        = 101
	CheckSlot    = 0
	FirstSession = 1

	FirstID = 5_000_001 // that of the first slot's backend; it is above all real process IDs

	Never = math.MaxInt64
)

// These are the kinds of backend that take no turns.
const (
	RealBackend  = -1
	Migration    = -2 // it has the simulated wall clock, and seeded randomness
	AdminBackend = -3
)

// Memory is shared with the processes of the server. See preload/turns.h.
type Memory struct {
	loaded int64
	Clocks
	Epoch           int64 // the server's monotonic clock is this much ahead of Mono
	Next            int64 // what the next connection gets: the number of a slot, or a kind of backend
	migrationRandom uint64
	helper          Slot
	slots           [Slots]Slot
}

// Clocks are those of the host, in nanoseconds.
//
// Statements take no time, but SQL may rely on a clock that moves. So wall ticks by a microsecond where it would repeat a
// reading, and then waits until the host's clock has caught up.
type Clocks struct {
	wall, Mono int64
	shown      int64 // 1 if clock_timestamp() has returned wall
	hostWall   int64
	started    int64 // the wall clock at the server's start
}

const tick = int64(time.Microsecond)

// A Slot is what the simulator shares with one backend.
type Slot struct {
	signals atomic.Uint64
	Random  uint64
	Wake    int64 // when it needs its next turn, on the clock Mono
	ID      int64 // of its process or its connection, or 0
	Commits int64 // a backend may set it before it commits writes, and then waits until it is 0

	// Question asks a backend about its state without a statement. The backend puts the answer here in its next turn.
	// Each dialect has its own codes.
	Question int64

	connection
}

const memorySize = int(unsafe.Sizeof(Memory{}))

func mapMemory(path string) (*Memory, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	// In a sparse file, the first use of a page would crash the process if the disk is full by then.
	if _, err := f.Write(make([]byte, memorySize)); err != nil {
		return nil, err
	}
	bytes, err := unix.Mmap(int(f.Fd()), 0, memorySize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	m := (*Memory)(unsafe.Pointer(&bytes[0]))
	m.Next = RealBackend
	return m, nil
}

func (m *Memory) unmap() {
	if m != nil {
		unix.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(m)), memorySize))
	}
}

// StartedAt returns the clocks of a server that starts now.
func StartedAt(now time.Time) Clocks {
	return Clocks{wall: now.UnixNano(), hostWall: now.UnixNano(), started: now.UnixNano()}
}

func (c *Clocks) setWall(now time.Time) {
	wall := now.UnixNano()
	if steppedBack := wall < c.hostWall; steppedBack || wall/tick > c.wall/tick {
		c.wall, c.shown = wall, 0
	}
	c.hostWall = wall
}

// beginRequest returns the time at which a request begins, given that of its session's last.
func (c *Clocks) beginRequest(last int64) int64 {
	if c.wall == last || c.shown != 0 {
		c.wall, c.shown = c.wall+tick, 0
	}
	return c.wall
}

// Signal makes a signal wait for the backend's next turn.
func (s *Slot) Signal(number unix.Signal) { s.signals.Or(1 << number) }

// IsWoken reports whether a signal waits for the backend's turn.
func (s *Slot) IsWoken() bool { return s.signals.Load() != 0 }
