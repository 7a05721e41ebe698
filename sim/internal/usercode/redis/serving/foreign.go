package serving

import (
	"bytes"

	"driftlock/sim/internal/usercode/tcp"
)

// Foreign names the protocol of the first bytes that a client sends to a Redis server, or returns "" if it may be that of
// Redis. Besides its own, Redis takes commands that are a line of text.
func Foreign(first []byte) string {
	line, _, _ := bytes.Cut(first, []byte("\r\n"))
	line, _, _ = bytes.Cut(line, []byte("\n"))
	switch {
	case tcp.BeginsTLS(first):
		return "TLS"
	case bytes.Contains(line, []byte(" HTTP/")):
		return "HTTP"
	case len(first) > 0 && (first[0] < ' ' && len(line) > 0 || first[0] > '~'):
		return "a binary protocol"
	}
	return ""
}
