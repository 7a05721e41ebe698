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
	slots       = 102
	realBackend = -1
	migration   = -2
	never       = math.MaxInt64
)

// memory is shared with the processes of the server. See preload/hooks.c.
type memory struct {
	loaded, wall, mono int64
	next               int64
	migrationRandom    uint64
	slots              [slots]slot
}

type slot struct {
	signals atomic.Uint64
	random  uint64
	wake    int64
}

const memorySize = int(unsafe.Sizeof(memory{}))

func mapMemory(path string) (*memory, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := f.Truncate(int64(memorySize)); err != nil {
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

func (m *memory) setClocks(wall time.Time, mono time.Duration) {
	m.wall, m.mono = wall.UnixNano(), int64(mono)
}

// signal makes a signal wait for the backend's next turn.
func (s *slot) signal(number unix.Signal) { s.signals.Or(1 << number) }
