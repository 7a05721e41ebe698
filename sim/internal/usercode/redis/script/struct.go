package script

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// openStruct returns the library "struct", with the sizes and the byte order of a 64-bit little-endian server.
func (in *Interpreter) openStruct() *lua.LTable {
	library := in.table(functions{"pack": packStruct, "unpack": unpackStruct, "size": sizeOfStruct})
	return coerce(library, signatures{"unpack": "ssn"})
}

// A structField is one option of a format that stands for data.
type structField struct {
	code      byte
	size      int // in bytes; 0 for a string of any length
	bigEndian bool
	alignment int // the largest that the format asks for
}

const (
	wordSize       = 8
	largestInteger = 32 // in bytes
)

var defaultSizes = map[byte]int{
	'b': 1, 'B': 1, 'h': 2, 'H': 2, 'i': 4, 'I': 4, 'l': wordSize, 'L': wordSize, 'T': wordSize,
	'f': 4, 'd': 8, 'x': 1, 'c': 1, 's': 0, '!': wordSize, '<': 0, '>': 0, ' ': 0,
}

// structFields reads the format, which is the first argument.
func structFields(l *lua.LState) iter.Seq[structField] {
	return func(yield func(structField) bool) {
		f := structField{alignment: 1}
		for format := l.CheckString(1); format != ""; {
			f.code, f.size, format = cutOption(l, format)
			switch f.code {
			case ' ':
			case '<', '>':
				f.bigEndian = f.code == '>'
			case '!':
				f.alignment = f.size
			default:
				if !yield(f) {
					return
				}
			}
		}
	}
}

// cutOption takes the first option off a format.
func cutOption(l *lua.LState, format string) (code byte, size int, rest string) {
	code, rest = format[0], format[1:]
	size, known := defaultSizes[code]
	if !known {
		l.ArgError(1, "invalid format option '"+format[:1]+"'")
	}
	digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
	if digits == 0 || !strings.Contains("iIc!", format[:1]) {
		return code, size, rest
	}
	n, err := strconv.ParseInt(rest[:digits], 10, 32)
	switch {
	case err != nil, (code == 'i' || code == 'I') && n > largestInteger:
		l.ArgError(1, "the size "+rest[:digits]+" is too large")
	case code == '!' && (n == 0 || n&(n-1) != 0):
		l.ArgError(1, "the alignment "+rest[:digits]+" is not a power of 2")
	}
	return code, int(n), rest[digits:]
}

// padding returns how many bytes align the field at an offset.
func (f structField) padding(offset int) int {
	if f.size == 0 || f.code == 'c' {
		return 0
	}
	unit := min(f.size, f.alignment)
	return (unit - offset&(unit-1)) & (unit - 1)
}

func (f structField) isString() bool { return f.code == 'c' || f.code == 's' }

func (f structField) encodeNumber(n lua.LNumber) []byte {
	var bits uint64
	switch {
	case f.code == 'f':
		bits = uint64(math.Float32bits(float32(n)))
	case f.code == 'd':
		bits = math.Float64bits(float64(n))
	case n >= 1<<63 && n < 1<<64:
		bits = uint64(n)
	default:
		bits = uint64(truncate(n))
	}
	b := make([]byte, largestInteger)
	binary.LittleEndian.PutUint64(b, bits)
	b = b[:f.size]
	if f.bigEndian {
		slices.Reverse(b)
	}
	return b
}

func (f structField) decodeNumber(data string) lua.LNumber {
	b := make([]byte, largestInteger)
	copy(b, data)
	if f.bigEndian {
		slices.Reverse(b[:f.size])
	}
	bits := binary.LittleEndian.Uint64(b)
	switch f.code {
	case 'f':
		return lua.LNumber(math.Float32frombits(uint32(bits)))
	case 'd':
		return lua.LNumber(math.Float64frombits(bits))
	case 'b', 'h', 'i', 'l':
		unused := 8 * max(0, wordSize-f.size)
		return lua.LNumber(int64(bits) << unused >> unused)
	}
	return lua.LNumber(bits)
}

// encode returns the bytes of the nth argument.
func (f structField) encode(l *lua.LState, n int) []byte {
	if !f.isString() {
		number, ok := textAsNumber(l.Get(n)).(lua.LNumber)
		if !ok {
			l.TypeError(n, lua.LTNumber)
		}
		return f.encodeNumber(number)
	}
	text, ok := numberAsText(l.Get(n)).(lua.LString)
	switch {
	case !ok:
		l.TypeError(n, lua.LTString)
	case len(text) < f.size:
		l.ArgError(n, "string too short")
	case f.code == 's':
		text += "\x00"
	case f.size > 0:
		text = text[:f.size]
	}
	return []byte(text)
}

func packStruct(l *lua.LState) int {
	var packed []byte
	argument := 2
	for f := range structFields(l) {
		packed = append(packed, make([]byte, f.padding(len(packed)))...)
		if f.code == 'x' {
			packed = append(packed, 0)
			continue
		}
		packed = append(packed, f.encode(l, argument)...)
		argument++
	}
	return result(l, lua.LString(packed))
}

// unpackStruct returns the values, and then the position after them.
func unpackStruct(l *lua.LState) (results int) {
	data, offset := l.CheckString(2), l.OptInt(3, 1)-1
	if offset < 0 {
		l.ArgError(3, "offset must be 1 or greater")
	}
	take := func(size int64) string {
		if size < 0 || size > int64(len(data)-offset) {
			l.ArgError(2, "data string too short")
		}
		offset += int(size)
		return data[offset-int(size) : offset]
	}
	for f := range structFields(l) {
		take(int64(f.padding(offset)))
		fixed := take(int64(f.size))
		switch {
		case f.code == 'x':
		case f.code == 's':
			length := strings.IndexByte(data[offset:], 0)
			results += result(l, lua.LString(take(int64(length))))
			take(1)
		case f.code == 'c' && f.size == 0: // the string replaces the previous value, which is its length
			length, ok := textAsNumber(l.Get(-1)).(lua.LNumber)
			if results == 0 || !ok {
				l.ArgError(1, "'c0' must follow a length")
			}
			l.Replace(-1, lua.LString(take(truncate(length))))
		case f.code == 'c':
			results += result(l, lua.LString(fixed))
		default:
			results += result(l, f.decodeNumber(fixed))
		}
	}
	return results + result(l, lua.LNumber(offset+1))
}

func sizeOfStruct(l *lua.LState) int {
	size := 0
	for f := range structFields(l) {
		if f.isString() && f.size == 0 {
			l.ArgError(1, "'s' and 'c0' have no fixed size")
		}
		size += f.padding(size) + f.size
	}
	return result(l, lua.LNumber(size))
}
