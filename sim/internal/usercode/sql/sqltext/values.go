package sqltext

import (
	"cmp"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
)

// Values are the parameters of a statement or the columns of a row, as far as a trace shows them.
type Values []string

// List returns the first few of n values.
func List(n int, value func(i int) string) (texts Values) {
	const shown, longest = 8, 40
	for i := range min(n, shown) {
		texts = append(texts, cmp.Or(clip(value(i), longest), "''"))
	}
	if n > shown {
		texts = append(texts, "…")
	}
	return texts
}

func (v Values) String() string { return "(" + strings.Join(v, ", ") + ")" }

// Truth returns what a result says whose only row has these values.
func (v Values) Truth() callinfo.Truth {
	if len(v) == 1 && slices.Contains([]string{"f", "false", "0", "NULL"}, v[0]) {
		return callinfo.No
	}
	return callinfo.Yes
}

// CallWith returns the call that executes the statement with some parameters, or with none.
func (s *Statement) CallWith(parameters Values) history.Call {
	call := s.Call
	if len(parameters) > 0 {
		call.Text += " with " + parameters.String()
		call.Trip.Parameter = parameters[0]
	}
	return call
}
