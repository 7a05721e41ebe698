package driftfactor

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

// usualDaemons are the first rows of an overview.
var usualDaemons = []struct{ name, about string }{
	{"chrony", "chrony"},
	{"chrony-limited", "chrony, set to correct slowly"},
	{"ntpd", "ntpd, set to correct slowly"},
}

// Overview answers a user who has said nothing about the clocks, in at most ten lines. It has the factor for each usual
// daemon, and then for the assumed error of q. It is "" if the TTL and the buffer allow no factor for any clock.
func (q Question) Overview() string {
	if perfect := (Question{TTL: q.TTL, Buffer: q.Buffer}); perfect.Factor() == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "The drift factor depends on your clocks. For TTLs of %v or more%s:\n", exact(q.TTL), q.unusualBuffer())
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, daemon := range usualDaemons {
		fmt.Fprintf(table, "  %s\t%s\t--clock %s\n", q.withClock(daemon.name).factorOrNone(), daemon.about, daemon.name)
	}
	fmt.Fprintf(table, "  %s\tno clock is ever more than %v off\t--clock-error %[2]v\n", q.factorOrNone(), exact(q.Error))
	table.Flush()
	b.WriteString("The daemons must not step a clock, and as installed they may. For virtual\n" +
		"machines, add --blackout. Add the flag of a row to see all its conditions.\n")
	return b.String()
}

// DescribeClocks ends the answer of a sweep for which the user has described no clocks.
func DescribeClocks(c Caller) string {
	settings := c.names().drift
	if c == Command {
		settings = "--clock, --clock-error or --drift"
	}
	return "These runs had assumed clocks, so they don't show what is safe for yours. " +
		"Describe your clocks with " + settings + "."
}

// withClock returns the question for one of Clocks, whose error is not known.
func (q Question) withClock(name string) Question {
	q.Clock = named(name)
	return q.WithUnknownError()
}

func (q Question) factorOrNone() string {
	if factor := q.Factor(); factor != 0 {
		return factor.String()
	}
	return "none"
}
