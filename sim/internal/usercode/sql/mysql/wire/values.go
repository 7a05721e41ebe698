package wire

import (
	"fmt"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file reads parameters and rows.

const null = "NULL"

// A valueType is that of a value in the binary protocol.
type valueType struct {
	code       byte
	isUnsigned bool
}

const (
	typeTiny      = 1
	typeShort     = 2
	typeLong      = 3
	typeFloat     = 4
	typeDouble    = 5
	typeNull      = 6
	typeTimestamp = 7
	typeLongLong  = 8
	typeInt24     = 9
	typeDate      = 10
	typeTime      = 11
	typeDateTime  = 12
	typeYear      = 13
)

var sizeOfInteger = [256]int{typeTiny: 1, typeShort: 2, typeYear: 2, typeLong: 4, typeInt24: 4, typeLongLong: 8}

// textValue reads a value of the text protocol.
func (r *reader) textValue() string {
	const markNull = 0xfb
	if len(*r) > 0 && (*r)[0] == markNull {
		r.take(1)
		return null
	}
	return string(r.text())
}

// binaryValue reads a value of a prepared statement.
func (r *reader) binaryValue(t valueType) string {
	if size := sizeOfInteger[t.code]; size > 0 && t.isUnsigned {
		return fmt.Sprint(r.number(size))
	} else if unused := 64 - 8*size; size > 0 {
		return fmt.Sprint(int64(r.number(size)) << unused >> unused)
	}
	switch t.code {
	case typeNull:
		return null
	case typeFloat:
		return fmt.Sprint(math.Float32frombits(uint32(r.number(4))))
	case typeDouble:
		return fmt.Sprint(math.Float64frombits(r.number(8)))
	case typeTimestamp, typeDate, typeDateTime:
		fields := reader(r.text())
		day := fmt.Sprintf("%04d-%02d-%02d ", fields.number(2), fields.number(1), fields.number(1))
		return day + fields.timeOfDay(0)
	case typeTime:
		fields := reader(r.text())
		sign := strings.Repeat("-", int(fields.number(1)&1))
		return sign + fields.timeOfDay(fields.number(4))
	}
	return string(r.text())
}

func (r *reader) timeOfDay(days uint64) string {
	text := fmt.Sprintf("%02d:%02d:%02d.%06d", 24*days+r.number(1), r.number(1), r.number(1), r.number(4))
	return strings.TrimSuffix(text, ".000000")
}

func hasBit(bitmap []byte, n int) bool { return n/8 < len(bitmap) && bitmap[n/8]>>(n%8)&1 != 0 }

// list returns values for a trace.
func list(values []string) sqltext.Values {
	return sqltext.List(len(values), func(i int) string {
		const enough = 100
		if text := values[i]; !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
			return fmt.Sprintf("0x%x", text[:min(len(text), enough)])
		}
		return values[i]
	})
}
