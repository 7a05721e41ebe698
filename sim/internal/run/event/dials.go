package event

import "driftlock/sim/internal/run/history"

// IsRefusedDial reports whether an event is the first message of a connection, which a partition or a crashed server refuses.
func IsRefusedDial(h *history.History, e *history.Event) bool {
	if !IsRefused(e) {
		return false
	}
	text := h.Text(e.Note)
	return e.Kind == history.Sent && text == "connect" || e.Kind == history.Carried && text == "SYN"
}
