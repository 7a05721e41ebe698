package history

import "strings"

// A Log is a line that a client's code has written to a logger. The hash does not cover it, so it may hold an address
// or a real time.
type Log struct {
	After  int   // the step that it follows
	At     int64 // true time
	Client int
	Text   string
}

const (
	maxLogs      = 20_000
	maxLogLength = 2000
)

// AddLog adds a line, unless the history is closed. A full log loses its older half, because a failure comes last.
func (h *History) AddLog(at int64, client int, text string) {
	if h.Closed {
		return
	}
	if len(h.Logs) == maxLogs {
		h.Logs = append([]Log(nil), h.Logs[maxLogs/2:]...)
		h.LogsLost += maxLogs / 2
	}
	if strings.Contains(text, "\x1b[") {
		text = withoutColours(text)
	}
	if text = strings.TrimSuffix(text, "\n"); len(text) > maxLogLength {
		text = strings.ToValidUTF8(text[:maxLogLength], "") + "…"
	}
	h.Logs = append(h.Logs, Log{h.Len(), at, client, text})
}

// withoutColours drops the escape sequences with which a logger colours a terminal.
func withoutColours(text string) string {
	parts := strings.Split(text, "\x1b[")
	for i := 1; i < len(parts); i++ {
		if rest, isColour := strings.CutPrefix(strings.TrimLeft(parts[i], "0123456789;"), "m"); isColour {
			parts[i] = rest
		} else {
			parts[i] = "\x1b[" + parts[i]
		}
	}
	return strings.Join(parts, "")
}
