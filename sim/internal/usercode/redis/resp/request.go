package resp

import (
	"bytes"
	"slices"
	"strconv"
)

// maxBulk is the length of the longest string that Redis accepts.
const maxBulk = 512 << 20

// Request reads the first request in b. N is its length, or 0 if the rest has yet to come. Bad
// is the error if it is malformed.
func Request(b []byte) (args []string, n int, bad Error) {
	line, n := header(b)
	if n == 0 {
		return nil, 0, ""
	}
	if len(line) == 0 || line[0] != '*' { // an inline command
		for _, f := range bytes.Fields(line) {
			args = append(args, string(f))
		}
		return args, n, ""
	}
	count, err := strconv.Atoi(string(line[1:]))
	if err != nil || count > 1<<20 {
		return nil, len(b), "ERR Protocol error: invalid multibulk length"
	}
	const usual = 16
	args = slices.Grow(args, min(max(0, count), usual))
	for range max(0, count) {
		line, k := header(b[n:])
		if k == 0 {
			return nil, 0, ""
		}
		if len(line) == 0 || line[0] != '$' {
			return nil, len(b), Errorf("Protocol error: expected '$', got '%.1s'", line)
		}
		length, err := strconv.Atoi(string(line[1:]))
		if err != nil || length < 0 || length > maxBulk {
			return nil, len(b), "ERR Protocol error: invalid bulk length"
		}
		n += k
		if len(b) < n+length+2 {
			return nil, 0, ""
		}
		args = append(args, string(b[n:n+length]))
		n += length + 2
	}
	return args, n, ""
}

// header returns the first line of b, and its length with the line break, or 0 if the line is
// not complete.
func header(b []byte) (line []byte, n int) {
	i := bytes.IndexByte(b, '\n')
	if i < 0 {
		return nil, 0
	}
	return bytes.TrimSuffix(b[:i], []byte("\r")), i + 1
}
