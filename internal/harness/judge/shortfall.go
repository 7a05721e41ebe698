package judge

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Shortfall is why runs that all passed are no evidence.
type Shortfall struct {
	What string // a clause, such as "no lock was granted"
	Cure string // sentences
}

// A Claim is what runs are meant to show.
type Claim uint8

const (
	// CodeIsCorrect is the claim of a test. Its own checks may be all that it has, so it needs no known lock.
	CodeIsCorrect Claim = iota

	// DeadlinesHold is the claim of a sweep's cell. It also needs leases that came near their deadline.
	DeadlinesHold
)

// noAccident is the number of runs from which on it is not by chance that something never happened.
const noAccident = 20

// Shortfall returns why the runs do not support a claim, or nil if they do. There must be a run.
func (e *Evidence) Shortfall(claim Claim) *Shortfall {
	if s := e.ofTheCode(claim); s != nil || claim == CodeIsCorrect {
		return s
	}
	switch {
	case e.Grants == 0:
		return &Shortfall{"no lock was granted", "A lock of your own needs simtest.LockKeys or p.Holds."}
	case 2*e.CutShort > e.Runs:
		return &Shortfall{"most runs ended before their first holder was done", longerRuns[claim]}
	case e.Near == 0 && e.Timed == 0:
		return &Shortfall{"no lease was seen in use near its deadline", "Add pauses. A lock of your own " +
			"needs p.Holds, or simtest.LockKeys together with p.Resource or p.Critical."}
	case e.Near == 0:
		return &Shortfall{"no lease came near its deadline", "Hold it for longer, or add pauses or loss."}
	}
	return nil
}

var longerRuns = [...]string{
	CodeIsCorrect: "Give the space a longer Length.",
	DeadlinesHold: "Set a longer Scenario.Until in Experiment.Edit.",
}

// ofTheCode returns why the runs could not have shown a bug in the code, or nil.
func (e *Evidence) ofTheCode(claim Claim) *Shortfall {
	name, neverWorked := firstFalse(e.worked)
	pattern, unmatched := firstFalse(e.patterns)
	host, idle := firstFalse(e.hosts)
	switch {
	case idle && (!neverWorked || strings.HasPrefix(name, host+":")):
		return &Shortfall{fmt.Sprintf("the host %q accepted no connection", host), strings.TrimSpace(
			"Do the clients get as far as calling it? Does it listen on their port, and not only on localhost? " + e.unreachable())}
	case neverWorked:
		return &Shortfall{name + " never worked", fmt.Sprintf("The error: %s\nIf the code works without it, "+
			"pass the option simtest.AllowErrors(%q).", e.errors[name], name)}
	case e.Grants == 0 && e.refusal != "":
		return &Shortfall{"no lock was granted", "One of the errors: " + e.refusal}
	case e.unreachable() != "" && e.commands+e.requests+e.Grants == 0:
		return &Shortfall{"no request reached a server", "The error: " + e.unreachable()}
	case unmatched && (claim == CodeIsCorrect || e.Grants == 0): // the other cells of a sweep may use it
		return &Shortfall{fmt.Sprintf("no client held a key that matches LockKeys(%q)", pattern), e.suggestion()}
	case e.cutOff > 0 && !e.marks() && e.Runs >= noAccident:
		return &Shortfall{"the run ended before the code wrote to its p.Resource", longerRuns[claim]}
	case e.correctness && !e.marks():
		return &Shortfall{"ForCorrectness found no write to pause", "Call p.Resource(name).Write where the code writes."}
	case e.reads > 0 && e.writes == 0 && (e.sections > 0 || e.noticed == ""): // else it rests on its own checks
		return &Shortfall{"the code read a p.Resource, but never wrote to one", "Is every write refused, or does it fail?"}
	case e.controls == 0:
		return e.blindSpot(claim)
	case e.marks() && e.noticed == "" && e.spoilt != "":
		return &Shortfall{"the negative control could not be judged", "Each client had servers of its own in it, and " +
			e.spoilt + "\nIf the code cannot run like that, pass the option simtest.Control(false)."}
	case e.marks() && e.noticed == "":
		return &Shortfall{"nothing could have noticed a broken lock", fmt.Sprintf("It also passed %d runs of a "+
			"negative control, in which each client had servers of its own.\n%s", e.controls, e.likelyReasons())}
	}
	return nil
}

// likelyReasons says why a test may not notice that its lock is gone.
func (e *Evidence) likelyReasons() string {
	general := `The likely reasons:
  - What keeps the clients apart is not in Redis, such as a sync.Mutex or a
    package variable. Simulated machines share those, and real ones do not.
  - Each client has a key, a section or a resource of its own.
  - Only one client ever works.
  - The work takes no simulated time.
  - The resource protects itself, as by compare-and-set.
`
	if e.requests > 0 {
		general += "  - A handler uses p.Resource on another goroutine, without the request's context.\n"
	}
	general += "If the code is meant to be safe without a lock in Redis, pass the option simtest.Control(false)."
	if s := e.blindSpot(CodeIsCorrect); s != nil && e.commands+len(e.candidates) > 0 {
		return "Besides, " + s.What + ". " + s.Cure + "\n" + general
	}
	return general
}

// blindSpot guesses, for a test without a control, that it could not have seen a broken lock.
func (e *Evidence) blindSpot(claim Claim) *Shortfall {
	resource, unjudged := firstFalse(e.resources)
	wrote := len(e.resources) > 0 && e.Runs >= noAccident
	needsRival := claim == CodeIsCorrect || e.Timed == 0 // a deadline that is known can be judged without one
	switch {
	case unjudged:
		return &Shortfall{fmt.Sprintf("no write to p.Resource(%q) could be judged", resource),
			"Its writers had no lock that the simulator knows, and did not Read it first. " + e.suggestion()}
	case wrote && e.several == 0 && needsRival:
		return &Shortfall{"the writer of a p.Resource had no rival", "Run more clients, as with Clients(2, 3)."}
	case wrote && e.several > 0 && len(e.patterns) > 0 && e.contended == 0:
		return &Shortfall{"no two clients competed for one lock key", "The writers of a resource must lock the same key."}
	case e.sections > 0 && e.lasted == 0 && e.writes == 0:
		return &Shortfall{"no critical section took any time", "Let the work in it sleep for as long as it really takes."}
	}
	return nil
}

// suggestion returns the line that would tell the simulator about the code's lock.
func (e *Evidence) suggestion() string {
	const critical = "mark the work that the lock protects:\n\n\tdefer p.Critical(\"work\")()\n"
	if len(e.candidates) == 0 {
		return "The code set no key with SET NX and a TTL. " +
			"Take p.Lock(), name the lock with the option simtest.LockKeys, or " + critical
	}
	var patterns []string
	for key := range e.candidates {
		if i := strings.LastIndexAny(key, ":/-_"); i > 0 && len(e.candidates) > 3 {
			key = key[:i+1] + "*"
		}
		patterns = append(patterns, strconv.Quote(key))
	}
	slices.Sort(patterns)
	patterns = slices.Compact(patterns)
	return fmt.Sprintf("The code set these keys with SET NX and a TTL. Pass those that are locks as an option:\n\n"+
		"\tsimtest.LockKeys(%s)\n\nOr %s", strings.Join(patterns[:min(len(patterns), 5)], ", "), critical)
}
