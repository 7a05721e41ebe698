package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file writes parameters and rows for a trace.

const textFormat = 0

// These are the OIDs of the types whose binary format is known here.
const (
	typeBool        = 16
	typeInt8        = 20
	typeInt2        = 21
	typeInt4        = 23
	typeFloat8      = 701
	typeTimestamp   = 1114
	typeTimestampTZ = 1184
	typeUUID        = 2950
)

// decode returns a value as text.
func decode(value []byte, format, oid int) string {
	switch size := len(value); {
	case value == nil:
		return "NULL"
	case format == textFormat:
		return string(value)
	case oid == typeBool && size == 1:
		return strconv.FormatBool(value[0] != 0)
	case oid == typeInt2 && size == 2:
		return fmt.Sprint(int16(binary.BigEndian.Uint16(value)))
	case oid == typeInt4 && size == 4:
		return fmt.Sprint(int32(binary.BigEndian.Uint32(value)))
	case oid == typeInt8 && size == 8:
		return fmt.Sprint(int64(binary.BigEndian.Uint64(value)))
	case oid == typeFloat8 && size == 8:
		return fmt.Sprint(math.Float64frombits(binary.BigEndian.Uint64(value)))
	case (oid == typeTimestamp || oid == typeTimestampTZ) && size == 8:
		epoch := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMicro()
		return time.UnixMicro(epoch + int64(binary.BigEndian.Uint64(value))).UTC().Format("2006-01-02 15:04:05.999999")
	case oid == typeUUID && size == 16:
		return fmt.Sprintf("%x-%x-%x-%x-%x", value[:4], value[4:6], value[6:8], value[8:10], value[10:])
	case utf8.Valid(value) && !strings.ContainsFunc(string(value), unicode.IsControl):
		return string(value)
	}
	return fmt.Sprintf(`\x%x`, value)
}

// list returns values for a trace. One format stands for all, and none for text.
func list(values [][]byte, formats, oids []int) sqltext.Values {
	return sqltext.List(len(values), func(i int) string {
		format, oid := textFormat, 0
		if len(formats) > 0 {
			format = formats[min(i, len(formats)-1)]
		}
		if i < len(oids) {
			oid = oids[i]
		}
		return decode(values[i], format, oid)
	})
}
