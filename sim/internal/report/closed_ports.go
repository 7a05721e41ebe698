package report

import (
	"net"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
)

// refusedLocalhost describes the last dial before the failure to a port of localhost at which nothing ever listened, or returns "".
// The code's own error is that of Linux, and does not say that each simulated machine has a localhost of its own.
func refusedLocalhost(o *outcome.Outcome) string {
	h := o.History
	if h == nil {
		return ""
	}
	for _, gap := range slices.Backward(h.Gaps) {
		if gap.Kind != history.ClosedPort || !isLocalhost(gap.Name) {
			continue
		}
		accepts := func(e history.Event) bool { return e.Kind == history.Accepted && h.Text(e.Key) == gap.Name }
		if noted := h.Event(gap.Step); noted.At <= o.At() && !slices.ContainsFunc(h.All, accepts) {
			return h.Text(noted.Note)
		}
	}
	return ""
}

func isLocalhost(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return host == "" || strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}
