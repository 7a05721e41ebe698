package judge

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/simdata/callsite"
	"driftlock/internal/simdata/config"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"driftlock/sim/verdict"
)

// dropAccepted takes the failures out of a run that the test has accepted, and notes which those were.
func (j *Judge) dropAccepted(o *Outcome) {
	j.dropHangs(o)
	for o.Failure == Violated || o.Failure == Fatal {
		n := j.acceptedAs(o)
		if n < 0 {
			return
		}
		o.accepted = append(o.accepted, n)
		if v := o.Violation; v != nil {
			o.Blamed.Violations = slices.DeleteFunc(slices.Clone(o.Blamed.Violations), func(other verdict.Violation) bool {
				return other.Invariant == v.Invariant && other.Key == v.Key
			})
		}
		o.judgeTheRest()
	}
}

// judgeTheRest forgets how a run has failed, and lets it fail by the violations that are left.
func (o *Outcome) judgeTheRest() {
	o.Failure, o.Violation, o.Panic, o.Err = None, nil, nil, nil
	if !o.Blamed.OK() {
		o.Failure, o.Violation = Violated, new(o.Blamed.Worst())
	}
}

// dropHangs is for a run whose processes all hang in accepted functions, or in which one waits there while a check fails: it
// may return only because the run ends. The checks that fail go with them.
func (j *Judge) dropHangs(o *Outcome) {
	var numbers []int
	for _, hang := range o.hangs() {
		n := j.acceptedHang(o, hang)
		if n < 0 {
			return
		}
		numbers = append(numbers, n)
		o.knownHangs++
	}
	if len(numbers) == 0 && o.failsCheck() {
		for _, waiting := range callsite.Hangs(o.notes.Waiting) {
			if n := j.acceptedHang(o, waiting); n >= 0 && !j.isUsualWait(j.rules.Accepted[n].Name, o.Scenario) {
				numbers = append(numbers, n)
			}
		}
	}
	if len(numbers) == 0 {
		return
	}
	o.accepted = append(o.accepted, numbers...)
	o.Blamed.Violations = slices.DeleteFunc(slices.Clone(o.Blamed.Violations), followsFromHang)
	o.notes.Killed = nil
	o.judgeTheRest()
}

// isUsualWait reports whether the code waits in a function at the end of a run without faults too, as in a server's loop.
func (j *Judge) isUsualWait(function string, sc scenario.Scenario) bool {
	if j.isWithoutFaults {
		return false
	}
	defer j.experiment()()
	j.isWithoutFaults = true
	defer func() { j.isWithoutFaults = false }()
	sc = sc.Clone()
	sc.Faults, sc.Aimed = nil, nil
	sc.Network = network.Config{Request: network.Path{Delay: sc.Network.Request.Delay}, Reply: network.Path{Delay: sc.Network.Reply.Delay}}
	waiting := callsite.Hangs(j.Inspect(sc).notes.Waiting)
	return slices.ContainsFunc(waiting, func(h callsite.Hang) bool { return h.WaitsIn(function) })
}

// acceptedHang returns the number of the known failure that names a function of a hang, or -1.
func (j *Judge) acceptedHang(o *Outcome, hang callsite.Hang) int {
	return slices.IndexFunc(j.rules.Accepted, func(known config.Accepted) bool {
		_, isCheck := o.notes.Checks[known.Name]
		return !isCheck && hang.WaitsIn(known.Name) && j.hasCause(o, known)
	})
}

func followsFromHang(v verdict.Violation) bool {
	return v.Invariant == scenario.NoRecovery || v.Invariant == scenario.StuckShutdown
}

// unknownHang returns the first that the test has not accepted, or nil.
func (o *Outcome) unknownHang() callsite.Hang {
	if hangs := o.hangs(); o.knownHangs < len(hangs) {
		return hangs[o.knownHangs]
	}
	return nil
}

// hangs returns the processes that a run has failed by, because they did not return at its end or at a shutdown.
func (o *Outcome) hangs() (hangs []callsite.Hang) {
	if o.Failure == NeverEnds {
		hangs = callsite.Hangs(o.stacks().Traces)
	}
	if o.Failure != NeverEnds && (o.Violation == nil || !followsFromHang(*o.Violation)) {
		return nil
	}
	for _, v := range o.Blamed.Violations {
		if v.Invariant == scenario.StuckShutdown {
			hangs = append(hangs, callsite.Hangs(o.notes.Killed[v.At])...)
		}
	}
	return hangs
}

// acceptedAs returns the number of the first known failure that a run's is, or -1.
func (j *Judge) acceptedAs(o *Outcome) int {
	o.cause = "" // it was that of another failure
	return slices.IndexFunc(j.rules.Accepted, func(known config.Accepted) bool { return o.isNamed(known.Name) && j.hasCause(o, known) })
}

// hasCause reports whether the failure of a run has the cause of a known one. The experiments for a cause accept no
// failure by its cause.
func (j *Judge) hasCause(o *Outcome, known config.Accepted) bool {
	if len(known.Cause) == 0 || j.explaining {
		return len(known.Cause) == 0
	}
	if o.cause == "" {
		why, _ := j.causes(&diagnosisBudget{Context: context.Background()}, o, *cmp.Or(j.space, new(space.Space)))
		o.cause = why.Cause()
	}
	return !slices.ContainsFunc(known.Cause, func(part string) bool { return !isQuoteOf(part, o.cause) })
}

// isQuoteOf reports whether a cause has a part. Either may have more folders of a file, because those come and go with
// other files of the same name. But a file in another folder is another file.
func isQuoteOf(part, cause string) bool {
	if strings.Contains(cause, part) {
		return true
	}
	files := goFile.FindAllString(cause, -1)
	for _, quoted := range goFile.FindAllString(part, -1) {
		isSame := func(file string) bool {
			return strings.HasSuffix("/"+file, "/"+quoted) || strings.HasSuffix(quoted, "/"+file)
		}
		if strings.Contains(quoted, "/") && !slices.ContainsFunc(files, isSame) {
			return false
		}
	}
	part = goFile.ReplaceAllStringFunc(part, path.Base)
	cause = goFile.ReplaceAllStringFunc(cause, path.Base)
	return strings.Contains(cause, part) || strings.Contains(callers.ReplaceAllString(cause, ""), part)
}

// callers matches those of a line. A test may quote a cause without them.
var callers = regexp.MustCompile(` from \S+\.go:\d+`)

// goFile matches the name of a file, with its folders.
var goFile = regexp.MustCompile(`[^\s(]+\.go\b`)

// isNamed reports whether a name is that of a failure's invariant or check, or a part of its message of p.Fatalf.
func (o *Outcome) isNamed(name string) bool {
	if v := o.Violation; v != nil {
		return name == v.Invariant.String() || v.Invariant == scenario.NoRecovery && name == v.Key
	}
	return strings.Contains(fmt.Sprint(o.Panic.Value), name)
}

// describe returns a known failure as the test has written it.
func describe(known config.Accepted) string {
	words := []string{strconv.Quote(known.Name)}
	for _, part := range known.Cause {
		words = append(words, strconv.Quote(part))
	}
	return "Accept(" + strings.Join(words, ", ") + ")"
}
