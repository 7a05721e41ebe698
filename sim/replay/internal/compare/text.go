package compare

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"strings"
	"time"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause/fields"
	"driftlock/sim/scenario"
)

// String returns the comparison for people.
func (c Comparison) String() string {
	var b strings.Builder
	c.Runs.A.write(&b, "Run A:")
	c.Runs.B.write(&b, "Run B:")
	writeFields(&b, c.Fields)
	var agreeing []string
	for _, client := range c.Clients {
		if client.First == nil {
			agreeing = append(agreeing, fmt.Sprintf("%s (%d in all)", client.Name, client.Equal))
			continue
		}
		fmt.Fprintf(&b, "\nLock result %d of %s differs:\n", client.Equal+1, client.Name)
		writeSides(&b, *client.First, "no further result")
	}
	if len(agreeing) > 0 {
		b.WriteString("\n")
		prose.Para(&b, "", "The lock results are the same, times aside, for "+scenario.Names(agreeing)+".")
	}
	if v := c.Violated; v != nil {
		fmt.Fprintf(&b, "\nOnly one run violates %v, at %v:\n", v.Invariant, time.Duration(v.A.At))
		writeSides(&b, v.Pair, "no "+v.Invariant.String())
	}
	if c.Same {
		b.WriteString("The verdicts are the same too.\n")
	}
	return b.String()
}

func (v Verdict) write(b *strings.Builder, head string) {
	fmt.Fprintf(b, "%-9s%s\n", head, cmdline.Join(v.Argv...))
	var broken []string
	for _, invariant := range v.Broken {
		broken = append(broken, invariant.String())
	}
	text := "OK"
	if len(broken) > 0 {
		text = "violates " + scenario.Names(broken)
	} else if v.Grants == 0 {
		text = "no violation"
	}
	switch {
	case v.Grants == 0:
		text += "; no lock was granted"
	case v.Margin == nil:
		text += "; no lease reached its deadline, so there is no margin"
	default:
		text += fmt.Sprint("; the smallest margin of a lease is ", arith.Near(*v.Margin, max(*v.Margin, -*v.Margin)))
	}
	if v.ByRelease {
		text += ", because its holder has released it at the deadline"
	}
	prose.Para(b, "         ", text)
}

func writeFields(b *strings.Builder, differing []fields.Field) {
	const shown = 8
	head := "Fields:"
	row := func(format string, args ...any) {
		fmt.Fprintf(b, "%-9s%s\n", head, fmt.Sprintf(format, args...))
		head = ""
	}
	for _, f := range differing[:min(shown, len(differing))] {
		row("%s: %s → %s", f.Path, short(f.A), short(f.B))
	}
	if len(differing) == 0 {
		row("the scenarios are the same")
	}
	if len(differing) > shown {
		row("and %d more, which --json lists", len(differing)-shown)
	}
}

func short(v jsontext.Value) string {
	const longest = 44
	text := []rune(cmp.Or(strings.ReplaceAll(string(v), `"`, ""), "absent"))
	if len(text) > longest {
		return string(text[:longest-1]) + "…"
	}
	return string(text)
}

func writeSides(b *strings.Builder, sides Pair[Side], ifNone string) {
	sides.A.write(b, "A", ifNone)
	sides.B.write(b, "B", ifNone)
}

func (s Side) write(b *strings.Builder, run, ifNone string) {
	fmt.Fprintf(b, "  Run %s: %s\n", run, cmp.Or(s.Result, ifNone))
	for _, line := range s.Events {
		prose.Para(b, fmt.Sprintf("%14s  ", line.Seconds()), line.Text)
	}
}
