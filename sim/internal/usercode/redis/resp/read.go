package resp

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Read reads one reply of a trusted server, in either version of the protocol.
func Read(r *bufio.Reader) (Value, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], lineEnd)
	switch kind {
	case '_':
		return Null{}, nil
	case '#':
		return Bool(text == "t"), nil
	case ',':
		return Double(text), nil
	case '+':
		return Status(text), nil
	case '-':
		return Error(text), nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return nil, fmt.Errorf("resp: malformed reply %q", line)
	case kind == ':':
		return Int(n), nil
	case kind == '$', kind == '=':
		return readBlob(r, kind, n)
	}
	return readItems(r, kind, n)
}

func readBlob(r *bufio.Reader, kind byte, n int64) (Value, error) {
	if n < 0 {
		return Null{}, nil
	}
	b := make([]byte, int(n)+len(lineEnd))
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	if kind == '=' {
		return Verbatim(strings.TrimPrefix(string(b[:n]), "txt:")), nil
	}
	return Bulk(b[:n]), nil
}

func readItems(r *bufio.Reader, kind byte, n int64) (Value, error) {
	if n < 0 {
		return NullArray{}, nil
	}
	if kind == '%' {
		n *= 2
	}
	items := make([]Value, n)
	for i := range items {
		var err error
		if items[i], err = Read(r); err != nil {
			return nil, err
		}
	}
	switch kind {
	case '*':
		return Array(items), nil
	case '%':
		return Map(items), nil
	case '~':
		return Set(items), nil
	case '>':
		return Push(items), nil
	}
	return nil, fmt.Errorf("resp: a reply of the unknown type %q", kind)
}
