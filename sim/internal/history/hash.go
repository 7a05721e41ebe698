package history

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// A Hash is the hash of everything that was added to it, in order. If only one number differs, the hashes
// differ.
type Hash uint64

// String returns 16 hexadecimal digits.
func (h Hash) String() string { return fmt.Sprintf("%016x", uint64(h)) }

func (h Hash) add(v uint64) Hash {
	return Hash(bits.RotateLeft64(uint64(h)^v, 29) * 0x9fb21c651e98df25)
}

// Text returns the hash with a string added.
func (h Hash) Text(s string) Hash {
	h = h.add(uint64(len(s)))
	for ; len(s) >= 8; s = s[8:] {
		h = h.add(binary.LittleEndian.Uint64([]byte(s[:8])))
	}
	var rest [8]byte
	copy(rest[:], s)
	return h.add(binary.LittleEndian.Uint64(rest[:]))
}

// event returns the hash with an event added. Small fields share a number.
func (h Hash) event(e *Event) Hash {
	small := uint64(e.Kind)<<56 | uint64(e.Op)<<48 | uint64(e.Status)<<40 | uint64(uint16(e.Client))<<24 | uint64(uint16(e.Node))<<8 | uint64(uint8(e.Proc))
	small ^= uint64(uint16(e.Proc+1)>>8) << 32 // the rest of Proc
	return h.add(uint64(e.At)).add(uint64(e.Local)).add(uint64(e.Value)).add(small).
		add(uint64(e.Nth)<<32 | uint64(uint32(e.Key))).add(uint64(uint32(e.Owner))<<32 | uint64(uint32(e.Note)))
}
