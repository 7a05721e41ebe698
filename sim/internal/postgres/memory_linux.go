package postgres

import (
	"math"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These are as in preload/hooks.c.
const (
	slots        = 101
	checkSlot    = 0
	firstSession = 1

	firstPID = 5_000_001 // that of the first slot; it is above all real ones

	realBackend  = -1
	migration    = -2
	adminBackend = -3

	never = math.MaxInt64
)

// memory is shared with the processes of the server. See preload/hooks.c.
type memory struct {
	loaded int64
	clocks
	next            int64
	migrationRandom uint64
	slots           [slots]slot
}

// clocks are those of the host, in nanoseconds.
//
// Statements take no time, but SQL may rely on a clock that moves. So wall ticks by a microsecond where it would repeat a
// reading, and then waits until the host's clock has caught up.
type clocks struct {
	wall, mono int64
	shown      int64 // 1 if clock_timestamp() has returned wall
	hostWall   int64
	started    int64 // the wall clock at the server's start
}

const tick = int64(time.Microsecond)

type slot struct {
	signals atomic.Uint64
	random  uint64
	wake    int64
	pid     int64 // or 0
	commits int64 // the backend sets it before it commits writes, and waits until it is 0
	connection
}

const memorySize = int(unsafe.Sizeof(memory{}))

func mapMemory(path string) (*memory, error) {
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
	m := (*memory)(unsafe.Pointer(&bytes[0]))
	m.next = realBackend
	return m, nil
}

func (m *memory) unmap() {
	if m != nil {
		unix.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(m)), memorySize))
	}
}

func startedAt(now time.Time) clocks {
	return clocks{wall: now.UnixNano(), hostWall: now.UnixNano(), started: now.UnixNano()}
}

func (c *clocks) setWall(now time.Time) {
	wall := now.UnixNano()
	if steppedBack := wall < c.hostWall; steppedBack || wall/tick > c.wall/tick {
		c.wall, c.shown = wall, 0
	}
	c.hostWall = wall
}

// beginRequest returns the time at which a request begins, given that of its session's last.
func (c *clocks) beginRequest(last int64) int64 {
	if c.wall == last || c.shown != 0 {
		c.wall, c.shown = c.wall+tick, 0
	}
	return c.wall
}

// signal makes a signal wait for the backend's next turn.
func (s *slot) signal(number unix.Signal) { s.signals.Or(1 << number) }
