package main

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"driftlock/cmd/replay/internal/cli"
	"driftlock/internal/job"
	"driftlock/sim/spell"
	"driftlock/sim/tune"
)

// A clockKind is the value of --clock: one of tune.ClockNames, or "".
type clockKind string

func (k *clockKind) Type() string   { return "kind" }
func (k *clockKind) String() string { return string(*k) }

func (k *clockKind) Set(name string) error {
	switch name = cli.Keyword(name); name {
	case "chrony-default":
		name = "chrony"
	case "systemd-timesyncd":
		name = "timesyncd"
	case "leap-smear":
		return cli.Removed(name, "use --drift 12ppm")
	case "cloud-ptp":
		return cli.Removed(name, "use --clock-error 100us")
	}
	if names := tune.ClockNames(); clockNamed(name).Name != name {
		return fmt.Errorf("no clock is called %q%s; choose one of %s",
			name, spell.Hint(name, names), strings.Join(names, ", "))
	}
	*k = clockKind(name)
	return nil
}

// clockNamed returns a kind of clock, or the zero Clock, which has no limits.
func clockNamed(name string) tune.Clock {
	for _, c := range tune.Clocks {
		if c.Name == name {
			return c
		}
	}
	return tune.Clock{}
}

// largestSlewed returns the largest error that a kind of clock corrects without a jump. No TTL is
// longer than an hour, so that stands for any error.
func largestSlewed(kind string) time.Duration { return cmp.Or(clockNamed(kind).Jump, time.Hour) }

// listClocks prints the kinds of clock, and the factor that each needs as long as it does not jump.
func (t *tuner) listClocks() error {
	table := tabwriter.NewWriter(prose(t.cmd), 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "clock\twhat corrects it\tfactor for any error that it slews (TTL %v)\n", t.question.TTL)
	for _, c := range tune.Clocks {
		factor := "none"
		q := tune.Question{Clock: c.Name, Error: largestSlewed(c.Name), TTL: t.question.TTL}
		if answer, err := q.Answer(); err == nil {
			factor = answer.Factor.String()
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", c.Name, c.About, factor)
		if !t.json {
			continue
		}
		line := map[string]string{"clock": c.Name, "about": c.About, "factor": factor}
		if err := job.WriteJSON(t.cmd.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return table.Flush()
}
