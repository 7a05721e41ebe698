package replay

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/redlock"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/replay/internal/cli"
	"driftlock/sim/replay/internal/measurement"

	"github.com/spf13/pflag"
)

// clockFlags are the flags with which tune and measure describe the clocks.
type clockFlags struct {
	clockError time.Duration
	kind       clockKind
}

func (f *clockFlags) add(fl *pflag.FlagSet) {
	cli.Duration(fl, &f.clockError, "clock-error", 0, fmt.Sprintf("how far any clock is ever ahead of or behind true time, such as 50ms. "+
		"If you leave it out, %v is assumed, unless --clock names a daemon whose limits are known", driftfactor.DefaultError))
	fl.Var(&f.kind, "clock", "the time daemon that corrects the clocks, or quartz for none: "+strings.Join(driftfactor.Names(driftfactor.Clocks), ", "))
}

// question returns the question about these clocks, for a lock with the default buffer.
func (f *clockFlags) question(fl *pflag.FlagSet, ttl time.Duration) driftfactor.Question {
	q := driftfactor.Question{
		Error: f.clockError, Clock: driftfactor.Clock(f.kind), TTL: ttl, Buffer: redlock.DefaultDriftBuffer,
		Assumed: driftfactor.Assumed{TTL: !fl.Changed("ttl")},
	}
	if !fl.Changed("clock-error") {
		return q.WithUnknownError()
	}
	return q
}

// saveIn makes a measurement remember the flags that were given.
func (f *clockFlags) saveIn(m *measurement.Result, fl *pflag.FlagSet) {
	m.StatedClock = f.kind.Name
	if fl.Changed("clock-error") {
		m.StatedError = new(clock.Duration(f.clockError))
	}
}

// defaultTo sets the flags with which a measurement was taken, unless the user has given one of them now.
func (f *clockFlags) defaultTo(m *measurement.Result, fl *pflag.FlagSet) {
	if fl.Changed("clock") || fl.Changed("clock-error") {
		return
	}
	if m.StatedClock != "" {
		kind, _ := driftfactor.FindClock(m.StatedClock, driftfactor.Clocks) // measurement.Load has checked it
		f.kind, fl.Lookup("clock").Changed = clockKind(kind), true
	}
	if m.StatedError != nil {
		f.clockError, fl.Lookup("clock-error").Changed = time.Duration(*m.StatedError), true
	}
}

// A clockKind is the value of --clock.
type clockKind driftfactor.Clock

func (k *clockKind) Type() string   { return "kind" }
func (k *clockKind) String() string { return k.Name }

func (k *clockKind) Set(name string) error {
	name = cli.Keyword(name)
	if name == "systemd-timesyncd" {
		name = "timesyncd"
	}
	kind, err := driftfactor.FindClock(name, driftfactor.Clocks)
	*k = clockKind(kind)
	return err
}

// withLargestSlewed returns q with the largest error that its kind of clock, as installed, corrects without a step.
func withLargestSlewed(q driftfactor.Question) driftfactor.Question {
	q.Error, q.AnyError, q.Assumed.Error = cmp.Or(q.Clock.Jump, driftfactor.Unbounded), false, false
	return q
}

// A listedClock is a line of --list.
type listedClock struct {
	About   string `json:"about"`
	Clock   string `json:"clock"`
	Factor  string `json:"factor"`
	Premise string `json:"premise"` // or why there is no factor
}

// listClocks prints the kinds of clock, the factor that each needs as long as it does not step, and its premise.
func (t *tuner) listClocks() error {
	q := t.plan.Question(t.plan.Cells() - 1)
	var premises strings.Builder
	table := tabwriter.NewWriter(paragraphs(t.cmd), 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "clock\twhat corrects it\tfactor for any error that it slews (TTL %v)\n", q.TTL)
	for _, c := range driftfactor.Clocks {
		q.Clock = c
		if q = q.WithUnknownError(); !q.AnyError {
			q = withLargestSlewed(q)
		}
		line := listedClock{Clock: c.Name, About: c.About, Factor: "none"}
		if answer, err := q.Answer(); err == nil {
			line.Factor, line.Premise = answer.Factor.String(), answer.Premise()
		} else {
			line.Premise = fmt.Sprintf("No factor is advised, because %v.", err)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", line.Clock, line.About, line.Factor)
		fmt.Fprintf(&premises, "\n%s: %s\n", c.Name, line.Premise)
		if !t.json {
			continue
		}
		if err := job.WriteJSON(t.cmd.OutOrStdout(), line); err != nil {
			return err
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprint(paragraphs(t.cmd), &premises)
	return err
}
