// Package wire reads and writes the packets of MySQL's protocol, and tells the simulator what a connection says.
package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// These are the commands of a client.
const (
	comQuit           = 0x01
	comInitDB         = 0x02
	comQuery          = 0x03
	comPing           = 0x0e
	comPrepare        = 0x16
	comExecute        = 0x17
	comLongData       = 0x18
	comClose          = 0x19
	comResetStatement = 0x1a
	comSetOption      = 0x1b
	comResetSession   = 0x1f
)

// These begin the packets of a server that are no data.
const (
	markOK    = 0x00
	markFile  = 0xfb
	markEOF   = 0xfe
	markError = 0xff
)

const (
	headerLength = 4
	longestFrame = 1<<24 - 1 // a frame of this length is continued by the next
)

var le = binary.LittleEndian

// A Packet is one or more frames, each with its header.
type Packet []byte

// newPacket returns one whose first frame has a sequence number.
func newPacket(sequence byte, body []byte) (p Packet) {
	for ; ; sequence++ {
		n := min(len(body), longestFrame)
		p = append(le.AppendUint32(p, uint32(n)|uint32(sequence)<<24), body[:n]...)
		if n < longestFrame { // a full frame is always continued, if only by an empty one
			return p
		}
		body = body[n:]
	}
}

// NewQuery returns the command that executes some SQL.
func NewQuery(sql string) Packet { return newPacket(0, append([]byte{comQuery}, sql...)) }

// NewRefusal returns the error that a server sends in place of its greeting.
func NewRefusal(code uint16, text string) Packet {
	return newPacket(0, append(le.AppendUint16([]byte{markError}, code), text...))
}

func frameLength(b []byte) int { return headerLength + int(le.Uint32(b)&longestFrame) }

// body is a part of the packet, unless that has several frames.
func (p Packet) body() (body reader) {
	if frameLength(p) == len(p) {
		return reader(p[headerLength:])
	}
	for ; len(p) > 0; p = p[frameLength(p):] {
		body = append(body, p[headerLength:frameLength(p)]...)
	}
	return body
}

// first returns the first byte of the body, or -1.
func (p Packet) first() int {
	if len(p) == headerLength {
		return -1
	}
	return int(p[headerLength])
}

// A Stream collects bytes until they are whole packets.
type Stream struct {
	rest []byte
	full int // the length of the frames at its start that are continued
}

// Add returns the packets that some more bytes complete.
func (s *Stream) Add(b []byte) (whole []Packet) {
	s.rest = append(s.rest, b...)
	for len(s.rest) >= s.full+headerLength {
		length := frameLength(s.rest[s.full:])
		end := s.full + length
		if end > len(s.rest) {
			break
		}
		if length >= headerLength+longestFrame { // the packet continues in the next frame
			s.full = end
			continue
		}
		whole = append(whole, s.rest[:end:end])
		s.rest, s.full = s.rest[end:], 0
	}
	return whole
}

// A ServerError is the content of an error packet.
type ServerError struct {
	Code        int
	State, Text string
}

func (e *ServerError) Error() string { return fmt.Sprintf("ERROR %d: %s", e.Code, e.Text) }

// IsOfComputer reports whether the server lacks disk space, memory or threads, or has had an I/O error.
func (e *ServerError) IsOfComputer() bool {
	const write, diskFull, engine, memory, resources, thread = 3, 1021, 1030, 1037, 1041, 1135
	isSignalled := e.State == "45000" // by the test's own SQL
	return !isSignalled && slices.Contains([]int{write, diskFull, engine, memory, resources, thread}, e.Code)
}

func readError(r reader) *ServerError {
	r.take(1)
	e := &ServerError{Code: int(r.number(2))}
	if bytes.HasPrefix(r, []byte("#")) {
		e.State = string(r.take(6)[1:])
	}
	e.Text = string(r)
	return e
}

// A reader takes a body apart. Beyond its end, it returns zeros.
type reader []byte

func (r *reader) take(n int) (b []byte) {
	n = max(0, min(n, len(*r)))
	b, *r = (*r)[:n], (*r)[n:]
	return b
}

func (r *reader) number(size int) (n uint64) {
	for i, b := range r.take(size) {
		n |= uint64(b) << (8 * i)
	}
	return n
}

// length reads a number of variable size.
func (r *reader) length() int {
	switch n := r.number(1); n {
	case 0xfc:
		return int(r.number(2))
	case 0xfd:
		return int(r.number(3))
	case 0xfe:
		return int(r.number(8))
	default:
		return int(n)
	}
}

// text reads a length, and as many bytes.
func (r *reader) text() []byte { return r.take(r.length()) }

// terminated reads up to a zero.
func (r *reader) terminated() string {
	text, rest, _ := bytes.Cut(*r, []byte{0})
	*r = rest
	return string(text)
}
