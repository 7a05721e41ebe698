package report

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/outcome"
)

// sharingHeadline is the headline of a run in which one program has used a connection of another.
func sharingHeadline(o *outcome.Outcome, where string) string {
	s, owner := o.Notes.Sharing, o.Notes.Sharing.Owner
	if s.User == s.Owner {
		owner = "its program from before a restart"
	}
	return fmt.Sprintf("%s used a connection to %s that %s had opened%s", s.User, s.Address, owner, prose.If(where != "", ", "+where))
}

func sharingRows(o *outcome.Outcome) prose.Rows {
	frames := o.Notes.Sharing.Stack.Frames()
	return prose.Rows{
		prose.RowOf("Shared:", "Simulated machines share package variables, and real replicas do not. "+
			"So this failure says nothing about the code: "+Title(o, "in that run")+"."),
		prose.RowOf("Line:", callsite.Line(frames)),
		prose.RowOf("Try:", sharingAdvice(o, callsite.Dependencies(frames))),
	}
}

// sharingAdvice takes the libraries through which the connection was used, the outermost first.
func sharingAdvice(o *outcome.Outcome, libraries []string) string {
	advice := "Pass the option simtest.OwnVariables(), which gives each program its own, except those of test files."
	if o.OwnVariables {
		advice = "The client is in a variable of a test file, in p.Shared, or in a dependency that the option does not name."
	}
	if len(libraries) == 0 || !o.OwnVariables && strings.HasPrefix(libraries[len(libraries)-1], libraries[0]) {
		return advice // the only library is the client itself
	}
	return fmt.Sprintf("%s If a dependency keeps the client, name it, as in simtest.OwnVariables(%q).", advice, libraries[0])
}
