package fault

import (
	"slices"
	"time"
)

// This file has the table of the faults that wait for a call. A new kind needs a row. What it does belongs in
// package inject, unless its traits already say that.

// The kinds of scenario.Aimed, as scenario files spell them.
const (
	PauseBefore      = "pause-before"
	PauseBeforeReply = "pause-before-reply"
	PauseAfterReply  = "pause-after-reply"
	PauseBeforeCheck = "pause-before-check"
	CrashAfter       = "crash-after"
	LateRequest      = "late-request"
	LostRequest      = "lost-request"
	LostReply        = "lost-reply"
	LateReply        = "late-reply"
	ErrorReply       = "error-reply"
	LateCommit       = "late-commit" // also the class of a space, as are the next three
	Preempt          = "preempt"
	Tick             = "tick"
	Silence          = "silence"
	CrashReceiver    = "crash-receiver"
	FailoverAfter    = "failover-after"
	ResetAfter       = "reset-after"
	StatementTimeout = "statement-timeout" // also the class of a space
)

// SilenceTimeout is how long Linux sends unacknowledged data again before it ends the connection.
const SilenceTimeout = 924600 * time.Millisecond

// These are the calls for which a fault in the code waits.
const (
	AtClock = "clock"
	AtMutex = "mutex"
)

// AtFake is the name of the calls that sim.Call makes. Their key is the user's name for the operation.
const AtFake = "CALL"

// A Victim is what an aimed fault happens to.
type Victim uint8

const (
	Caller     Victim = iota + 1 // the machine that makes the call
	Request                      // its message
	Reply                        // the message that answers it
	Server                       // the Redis server that it goes to
	Commit                       // the commit that a store makes for it
	Connection                   // that carries it
	Receiver                     // the client that it goes to. The fault is on that one, and waits for a call of any other
	Goroutine                    // that reads the clock or locks a mutex
	Readings                     // of the clock
	Write                        // what the Redis server has changed for the call
	Session                      // the connection that carries it, and that holds a lock of a store from then on
	Statement                    // that PostgreSQL is to execute for the call
)

// A Moment is when a fault hits the Caller.
type Moment uint8

const (
	BeforeCall Moment = iota + 1
	InFlight          // while the request is on its way, if the call has one
	AfterReply        // when the reply has been read, and before the code sees it

	// BeforeCheck is AfterReply, but the timers that have come due fire before the code goes on. So it finds its context done.
	BeforeCheck
)

// A Length is a way in which the search chooses how long a fault lasts.
type Length uint8

const (
	Outlasting Length = 1 << iota // longer than any lease
	Brief                         // so short that it trips no timeout, and the code goes on with less time than it thinks
	Half                          // half of a TTL
	UntilRival                    // until a rival has got the lock, and until each of its next steps
	UntilRetry                    // until the code has given up the call, and makes another
	Tolerated                     // as long as the code waits for the reply
	Fleeting                      // a few round trips: a rival that has started together with it comes meanwhile, and no timeout ends its wait
	Instant                       // less than a round trip: a rival that already waits then overlaps even work of a few requests
)

// An AimedKind is a row of the table.
type AimedKind struct {
	Name   string
	Victim Victim
	Moment Moment
	Like   string // the kind of ordinary fault that it becomes; "" for a message or a commit

	// Fields is as for a Kind. A fault of a message that has no duration drops it.
	Fields string

	// Classes are those of a space that have such faults. It needs one of them, and none may be ruled out.
	Classes []string

	// Says is what the fault did, with {client}, {call}, {place}, {for} and {restart}. InSection takes its place for a
	// section, and AtFake for a call of a fake.
	Says, InSection, AtFake string

	// Rank orders the search, with the likeliest cause first. PeerRank does for requests between machines. With 0, the
	// search does not try the kind at each call.
	Rank, PeerRank int
	Lengths        Length

	// OptIn is set for a fault that a test of a service must ask for, as for one that lasts into the recovery period. It says
	// how.
	OptIn string
}

var (
	pauses = []string{Pause}
	delays = []string{"message", "slow"}
	losses = []string{"message", "loss"}
)

// AimedKinds is the table.
var AimedKinds = []AimedKind{
	{
		Name: CrashAfter, Victim: Caller, Moment: AfterReply, Like: Crash, Fields: "/ for", Classes: []string{"death"},
		Says: "{client} crashed after its {call}{restart}",
		Rank: 1, PeerRank: 3,
	},
	{
		Name: PauseBefore, Victim: Caller, Moment: BeforeCall, Like: Pause, Fields: "for", Classes: pauses,
		Says: "{client} was paused for {for} before its {call}",
		Rank: 2, PeerRank: 6, Lengths: Outlasting | UntilRival,
	},
	{
		Name: PauseBeforeReply, Victim: Caller, Moment: InFlight, Like: Pause, Fields: "for", Classes: pauses,
		Says:      "{client} was paused for {for} before the reply to its {call}",
		InSection: "{client} was paused for {for} in its {call}",
		Rank:      3, PeerRank: 5, Lengths: Outlasting | Brief | UntilRival,
	},
	{
		Name: PauseAfterReply, Victim: Caller, Moment: AfterReply, Like: Pause, Fields: "for", Classes: pauses,
		Says:      "{client} was paused for {for} as it read the reply to its {call}",
		InSection: "{client} was paused for {for} in its {call}",
	},
	{
		Name: PauseBeforeCheck, Victim: Caller, Moment: BeforeCheck, Like: Pause, Fields: "for", Classes: pauses,
		Says: "{client} was paused for {for} after the reply to its {call}",
	},
	{
		Name: LostReply, Victim: Reply, Classes: losses,
		Says: "the reply to {client}'s {call} got lost",
		Rank: 4, PeerRank: 2,
	},
	{
		Name: LostRequest, Victim: Request, Classes: losses,
		Says: "{client}'s {call} got lost",
		Rank: 5, PeerRank: 4,
	},
	{
		Name: LateRequest, Victim: Request, Fields: "for", Classes: delays,
		Says: "{client}'s {call} arrived {for} late",
		Rank: 6, PeerRank: 1, Lengths: Outlasting | Tolerated | UntilRival,
	},
	{
		Name: ErrorReply, Victim: Server, Like: Loading, Fields: "for", Classes: []string{Loading},
		Says:   "{client}'s {call} got an error, because Redis was loading for {for}",
		AtFake: "{client}'s {call} got an error, because the server was unavailable for {for}",
		Rank:   7, Lengths: Half | UntilRetry,
	},
	{
		Name: LateReply, Victim: Reply, Fields: "for", Classes: delays,
		Says: "the reply to {client}'s {call} arrived {for} late",
		Rank: 8, PeerRank: 7, Lengths: Tolerated,
	},
	{
		Name: LateCommit, Victim: Commit, Fields: "for", Classes: append([]string{LateCommit}, delays...),
		Says:     "{client}'s {call} committed {for} late",
		PeerRank: 1, Lengths: Outlasting | Brief | Fleeting,
	},
	{
		Name: Silence, Victim: Connection, Classes: []string{Silence},
		Says: "the connection of {client}'s {call} went silent for good",
		Rank: 1, PeerRank: 1, OptIn: `a connection that stays silent forever (With("silence"))`,
	},
	{
		Name: CrashReceiver, Victim: Receiver, Like: Crash, Classes: []string{"death"},
		Says:     "{client} crashed for good as a {call} was sent to it",
		PeerRank: 1, OptIn: "a peer that crashes permanently just as a call reaches it (Survivors)",
	},
	{
		Name: FailoverAfter, Victim: Write, Like: Failover, Fields: "/ for", Classes: []string{Failover},
		Says: "Redis failed over, and lost {client}'s {call}",
		Rank: 1,
	},
	{
		Name: ResetAfter, Victim: Session, Like: Reset, Fields: "for", Classes: []string{Reset},
		Says:     "the connection of {client}'s {call} was reset {for} after the reply",
		PeerRank: 1, Lengths: Half | Fleeting | Instant,
	},
	{
		Name: StatementTimeout, Victim: Statement, Classes: []string{StatementTimeout},
		Says:     "{client}'s {call} failed with a statement timeout",
		PeerRank: 4, OptIn: `a statement that times out in a session that lives on (With("statement-timeout"))`,
	},
	{
		Name: Preempt, Victim: Goroutine, Classes: []string{Preempt},
		Says: "a goroutine of {client} was preempted{place}",
	},
	{
		Name: Tick, Victim: Readings, Classes: []string{Tick},
		Says: "the clock of {client} ticked between two readings{place}",
	},
}

// Aimed returns the row of a kind. That of an unknown kind has no victim.
func Aimed[Name ~string](name Name) AimedKind {
	if i := slices.IndexFunc(AimedKinds, func(k AimedKind) bool { return k.Name == string(name) }); i >= 0 {
		return AimedKinds[i]
	}
	return AimedKind{Name: string(name)}
}

// HitsProgram reports whether the fault happens to the machine that it is on, and not to a request of that machine.
func (k AimedKind) HitsProgram() bool {
	return k.Victim == Caller || k.Victim == Receiver || k.InCode()
}

// OnMessage reports whether the fault happens to the request or the reply.
func (k AimedKind) OnMessage() bool { return k.Victim == Request || k.Victim == Reply }

// InCode reports whether it waits for a call site, and not for a call to the world.
func (k AimedKind) InCode() bool { return k.Victim == Goroutine || k.Victim == Readings }

// HitsAsSent reports whether it is injected when its own client makes the call.
func (k AimedKind) HitsAsSent() bool {
	return !k.InCode() && k.Victim != Commit && k.Victim != Receiver
}

// Drops reports whether it loses that message.
func (k AimedKind) Drops() bool { return k.OnMessage() && k.Fields == "" }
