package judge

import (
	"fmt"
	"strconv"
	"strings"

	"driftlock/internal/model/callsite"
	"driftlock/sim/story"
)

// SharesMemory reports whether one program has used a connection of another. Whatever has failed then could not happen
// to real processes in that way, so it gets no cause.
func (o *Outcome) SharesMemory() bool {
	return o.notes.Sharing != nil && o.Failure != Unsimulated && o.Failure != Misused
}

// sharingReport is the report of such a run.
func (o *Outcome) sharingReport(where string) string {
	s, b := o.notes.Sharing, new(strings.Builder)
	frames, owner := s.Stack.Frames(), s.Owner
	if s.User == s.Owner {
		owner = "its program from before a restart"
	}
	fmt.Fprintf(b, "%s used a connection to %s that %s had opened, %s\n\n", s.User, s.Address, owner, where)
	story.Para(b, "Shared:  ", "Simulated machines share package variables, and real replicas do not. "+
		"So this failure says nothing about the code: "+o.title("in that run")+".") // a Builder takes everything
	if line := callsite.Line(frames); line != "" {
		story.Para(b, "Line:    ", line)
	}
	advice := "Pass the option simtest.OwnVariables(), which gives each program its own. If a dependency keeps the client, name it too"
	if o.ownVariables {
		advice = "The client is in a variable of a test file, in p.Shared, or in a dependency that the option does not name"
	}
	example := `"example.com/cache"`
	if callers := callsite.Dependencies(frames); len(callers) > 0 {
		example = strconv.Quote(callers[0])
	}
	story.Para(b, "Try:     ", fmt.Sprintf("%s, as in simtest.OwnVariables(%s).", advice, example))
	return b.String()
}
