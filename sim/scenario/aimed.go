package scenario

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/clock"
)

// An Aimed fault waits for a call of a client's code, and strikes it once. Code takes no simulated time, so no fault
// with a time alone could come between a reply and the next request. In a scenario with a calm time, it does not
// strike unless it is over before that.
type Aimed struct {
	Kind AimedKind      `json:"kind"`
	On   string         `json:"on"`            // a client's name
	Call string         `json:"call,omitzero"` // a Redis command, an HTTP method or a Call constant; "": any request
	Key  string         `json:"key,omitzero"`  // the call's key, address, resource or section; "": any
	From clock.Duration `json:"from,omitzero"` // it strikes the first such call from then on
	For  clock.Duration `json:"for,omitzero"`  // how long the pause or delay is; when a crashed client starts again

	// Site is the line of code that made the call, if a run has shown it. No file has it, because lines move.
	Site string `json:"-"`
}

// An AimedKind is what happens to a call. If a client makes the same call to several servers at once, it happens to
// all of them, and what follows a reply follows the last.
type AimedKind string

const (
	PauseBefore      AimedKind = "pause-before"       // of a write: after its last look at the context
	PauseBeforeReply AimedKind = "pause-before-reply" // of a section: just inside it
	CrashAfter       AimedKind = "crash-after"
	LateRequest      AimedKind = "late-request"
	LostRequest      AimedKind = "lost-request"
	LostReply        AimedKind = "lost-reply"
	LateReply        AimedKind = "late-reply"
	ErrorReply       AimedKind = "error-reply" // the Redis server answers LOADING, from this call on and for some time
)

// These calls are no Redis commands.
const (
	CallAcquire = "acquire" // of a lock that the simulator knows
	CallExtend  = "extend"
	CallRelease = "release"
	CallRead    = "read" // of a resource
	CallWrite   = "write"
	CallSection = "section"
	CallSend    = "send" // to another machine, of what is no HTTP/1 request
)

// aimedFields has the fields that each kind must have, and after a slash those that it may have.
var aimedFields = map[string]string{
	string(PauseBefore): "for", string(PauseBeforeReply): "for", string(CrashAfter): "/ for",
	string(LateRequest): "for", string(LostRequest): "", string(LostReply): "",
	string(LateReply): "for", string(ErrorReply): "for",
}

var (
	requests   = []string{CallAcquire, CallExtend, CallRelease, CallSend}
	localCalls = []string{CallRead, CallWrite, CallSection}
)

// StrikesMessage reports whether the fault happens to the call's messages, and not to its machine.
func (k AimedKind) StrikesMessage() bool {
	return k == LateRequest || k == LostRequest || k == LostReply || k == LateReply
}

func (c *checker) aimed() {
	c.place = ""
	within(c, "aimed", len(c.Aimed), 0, maxList)
	for i, a := range c.Aimed {
		c.place, c.i = "aimed[%d].", i
		fields, known := aimedFields[string(a.Kind)]
		if !known {
			c.oneOf("kind", string(a.Kind), slices.Sorted(maps.Keys(aimedFields)))
			continue
		}
		c.fields(string(a.Kind), fields, setField{"for", a.For != 0})
		c.oneOf("on", a.On, c.names[:len(c.Clients)])
		within(c, "from", a.From, 0, clock.Duration(c.Last()))
		within(c, "for", a.For, 0, MaxSpan)
		within(c, "key", len(a.Key), 0, maxKey)
		if isCommand := a.Call == strings.ToUpper(a.Call); !isCommand && !slices.Contains(requests, a.Call) {
			if c.oneOf("call", a.Call, slices.Concat(requests, localCalls)); a.Kind.StrikesMessage() || a.Kind == ErrorReply {
				c.problem("call", "%.40q: must be a Redis command or an HTTP method in upper case, or a call of a lock", a.Call)
			}
		}
	}
}

// Says returns what the fault did, as a sentence without a full stop.
func (a *Aimed) Says() string {
	call := cmp.Or(a.Call, "request")
	if a.Call == CallSend {
		call = "message"
	}
	switch {
	case a.Site != "":
		call += " at " + a.Site
	case a.Call == CallSend && a.Key != "":
		call += " to " + a.Key
	case a.Key != "" && !strings.EqualFold(a.Key, a.Call):
		call += fmt.Sprintf(" of %.60q", a.Key)
	}
	lasts := about(a.For)
	switch a.Kind {
	case PauseBefore:
		return fmt.Sprintf("%s was paused for %s before its %s", a.On, lasts, call)
	case PauseBeforeReply:
		if a.Call == CallSection {
			return fmt.Sprintf("%s was paused for %s in its %s", a.On, lasts, call)
		}
		return fmt.Sprintf("%s was paused for %s before the reply to its %s", a.On, lasts, call)
	case CrashAfter:
		return fmt.Sprintf("%s crashed after its %s%s", a.On, call, restart(a.For))
	case LateRequest:
		return fmt.Sprintf("%s's %s arrived %s late", a.On, call, lasts)
	case LateReply:
		return fmt.Sprintf("the reply to %s's %s arrived %s late", a.On, call, lasts)
	case ErrorReply:
		return fmt.Sprintf("%s's %s got an error, because Redis was loading for %s", a.On, call, lasts)
	case LostRequest:
		return fmt.Sprintf("%s's %s got lost", a.On, call)
	}
	return fmt.Sprintf("the reply to %s's %s got lost", a.On, call)
}
