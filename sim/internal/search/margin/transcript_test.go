package margin

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
)

// A Transcript is an Observer that words each step of a measurement.
type Transcript struct{ strings.Builder }

func (w *Transcript) logf(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

// rounded returns a time with the digits that the precision of a bisection needs.
func rounded(d clock.Duration) time.Duration { return time.Duration(d).Round(10 * time.Microsecond) }

func (w *Transcript) seeBaseline(b *baseline) {
	company := "among its peers"
	if b.alone {
		company = "alone"
	}
	if len(b.unreachableVoters) > 0 {
		company += ", without " + strings.Join(b.unreachableVoters, " and ")
	}
	w.logf("\nseed %d: in the baseline, %s begins %q at %v, %s",
		b.sc.Seed, b.sc.Clients[b.holder].Name, b.work.Name, rounded(b.workBegins), company)
}

func (w *Transcript) seeCutPoint(p cutPoint) {
	request := "the grant"
	if p.isRenewal() {
		request = "the " + p.renewal.String()
	}
	w.logf("  the holder is cut off at %v, after %s", rounded(p.lastAnswered), request)
}

func (w *Transcript) seeTrial(purpose string, s trialResult) {
	w.logf("    %s: %s => %s", purpose, s.trial.describe(), s.describe())
}

func (w *Transcript) seeOverlap(t trial, run *outcome.Outcome) {
	outcome := "no failure"
	if run != nil && run.Failed() {
		outcome = fmt.Sprintf("the run fails at %v", rounded(clock.Duration(run.At())))
	}
	w.logf("    run the latest holder with the earliest rival: %s => %s", t.describe(), outcome)
}

func (w *Transcript) seeEstimate(f estimate) {
	switch {
	case f.idle:
		w.logf("  estimate: this request changes nothing")
	case f.margin == nil:
		w.logf("  estimate: no margin%s", caveat(f.skipReason))
	default:
		w.logf("  estimate: the lease keeps the rival out for %v, and the gap is %v%s",
			rounded(f.margin.Lease), rounded(f.margin.Is), caveat(f.skipReason))
	}
}

// Conclude adds the entries in which the measurement has ended.
func (w *Transcript) Conclude(entries []*searchplan.Entry) {
	w.logf("")
	for _, e := range entries {
		request := "the grant"
		if e.Renewal != "" {
			request = "the " + e.Renewal
		}
		if e.Margin == nil {
			w.logf("result after %s: no margin of its own%s", request, caveat(e.Reason))
		} else {
			w.logf("result after %s: the least gap is %v%s", request, e.Margin.Rounded(), caveat(e.Reason))
		}
	}
}

// caveats has the commonest reasons in a few words. Package coverage words them all for users.
var caveats = map[searchplan.Reason]string{
	searchplan.OutOfTime:     "the search has ended",
	searchplan.NoTrace:       "a holder that is cut off shows no work",
	searchplan.NoRivalGetsIn: "no rival gets in",
	searchplan.NeverExpires:  "no rival gets in, even after an hour",
	searchplan.Varies:        "no second seed agrees",
	searchplan.NoDeadline:    "the holder was not seen to stop at a deadline",
	searchplan.EndsEarly:     "the work ends before the deadline",
	searchplan.Retries:       "the holder counts from the reply to a retry",
	searchplan.Diverted:      "the rival takes similar work",
	searchplan.OnSchedule:    "the rival waits for its schedule",
}

func caveat(why searchplan.Reason) string {
	if why == searchplan.OK {
		return ""
	}
	return "; not measured: " + cmp.Or(caveats[why], fmt.Sprint("searchplan.Reason ", why))
}

// describe says how a trial differs from the baseline with the cut.
func (t trial) describe() string {
	var parts []string
	addIf := func(applies bool, format string, args ...any) {
		if applies {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	for _, d := range t.delays {
		addIf(d.isPause(), "holder paused %s for %v", d.place(), rounded(d.by))
		addIf(d.kind == lateStart, "holder starts %v late", rounded(d.by))
		addIf(d.kind == lostRequest, "holder's requests like that of %v are lost", rounded(d.at))
		addIf(d.kind == lateReply, "holder's reply of %v is %v late", rounded(d.at), rounded(d.by))
	}
	rival := t.rival
	addIf(t.cutLater > 0, "cut %v later", rounded(t.cutLater))
	addIf(t.cutsOffHosts, "hosts cut off too")
	addIf(t.grantorFault.Kind != "", "%s of %s", t.grantorFault.Kind, t.grantorFault.On)
	addIf(rival.starts[0] != never, "rival starts at %v", rounded(rival.starts[0]))
	addIf(rival.isKeptOut, "rival kept out until the cut")
	addIf(rival.starts[1] != never, "second rival starts at %v", rounded(rival.starts[1]))
	addIf(rival.pause.For > 0, "rival paused from %v until %v", rounded(rival.pause.At), rounded(rival.pause.At+rival.pause.For))
	addIf(rival.late.For > 0, "%s of %v at the rival's %s", rival.late.Kind, rounded(rival.late.For), rival.late.Call)
	addIf(rival.setBack > 0, "rival's clock set back by %v", rounded(rival.setBack))
	addIf(len(parts) == 0, "only the cut")
	return strings.Join(parts, ", ")
}

// place says where in the holder's code a pause begins. Several places may have the same true time.
func (d holderDelay) place() string {
	if len(d.calls) == 0 {
		return fmt.Sprint("at ", rounded(d.at))
	}
	call := event.NameOf(&d.calls[0].Call)
	switch {
	case d.calls[0].Name == scenario.CallSection:
		return "inside its section"
	case d.kind == pauseBeforeCheck:
		return "between its " + call + " and its overdue timers"
	case d.kind == pauseInFlight:
		return "during its " + call
	}
	return "after its " + call
}

// describe says when the holder and a rival have worked.
func (s trialResult) describe() string {
	if !s.ran {
		return "not run"
	}
	holder, rival := "holder does no work", "no rival"
	if s.isStillInside {
		holder = "holder never stops"
	} else if s.holderExits() > 0 {
		holder = fmt.Sprintf("holder works until %v", rounded(s.holderExits()))
	}
	if s.rivalEnters != never {
		rival = fmt.Sprintf("rival begins at %v", rounded(s.rivalEnters))
	}
	return holder + ", " + rival
}
