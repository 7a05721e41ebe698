package event

import "driftlock/sim/internal/history"

// IsDial reports whether an event is the first message of a connection.
func IsDial(h *history.History, e *history.Event) bool {
	return e.Kind == history.Sent && h.Text(e.Note) == "connect" || e.Kind == history.Carried && h.Text(e.Note) == "SYN"
}

// IsRefusedDial reports whether an event is a dial that a partition or a crashed server refuses.
func IsRefusedDial(h *history.History, e *history.Event) bool { return IsRefused(e) && IsDial(h, e) }
