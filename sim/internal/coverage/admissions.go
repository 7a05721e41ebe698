package coverage

import (
	"maps"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file finds the HTTP servers that have let no request in. Say the test's users send an expired token, and get 401 in
// every run. The handlers behind that check never run, so a pass says nothing about them, and the test gets a warning.

var admissionAnalyzer = analyzer{
	observe:  func(e *Evidence, r run) { e.HTTPAuth.addAdmissions(r) },
	warnings: func(c *Coverage) Warnings { return c.HTTPAuth.admissionWarnings() },
}

type admissions struct {
	Admitted map[string]bool `json:"admitted,omitzero"` // by HTTP server: whether it ever answered other than with 401 or 403
}

// addAdmissions notes which HTTP servers have let a request in. A server error does not say, and faults cause those.
func (e *admissions) addAdmissions(r run) {
	h := r.History
	for i := range h.Calls {
		c := &h.Calls[i]
		isAnswered := c.ToPeer && c.Name != scenario.CallSend && !event.IsToStore(h, c) && c.Result != history.Unanswered
		if !isAnswered || strings.HasPrefix(c.Reply, "5") {
			continue
		}
		address, _, _ := strings.Cut(c.Key, "/")
		isRefused := strings.HasPrefix(c.Reply, "401") || strings.HasPrefix(c.Reply, "403")
		if !e.Admitted[address] {
			addAt(&e.Admitted, address, !isRefused || r.Config.MayFail("HTTP to "+address))
		}
	}
}

func (e *admissions) admissionWarnings() (w Warnings) {
	for _, address := range slices.Sorted(maps.Keys(e.Admitted)) {
		w.AddIf(!e.Admitted[address], rules.RefusedRequests, "Every request to %s got 401 or 403, unless it failed, so the code "+
			"behind that check was not tested. If that is the purpose, pass the option simtest.AllowErrors(%q).",
			address, "HTTP to "+address)
	}
	return w
}
