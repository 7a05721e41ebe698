// Package inputs draws the values and actions of a run, from its seed or from what its scenario has pinned. It notes them, so
// that a failure can be saved and shrunk with them.
package inputs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/base/tape"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// A Process is a *world.Process, whose package imports this one.
type Process interface {
	Name() string
	Client() string
}

// MostChoices is the largest bound of Process.Rand that counts as a choice. A larger one is probably for a token or for jitter.
const MostChoices = 1000

// A Source has the inputs of one run. Any goroutine of the run may use it.
type Source struct {
	Test    Test                 // may be nil
	Misused func(message string) // is notified of a draw that can't be made; it may be nil

	sc *scenario.Scenario

	mu      sync.Mutex
	pinned  map[stream][]savedinput.Input // what the scenario has
	counts  map[stream]int
	entries []*entry
	steps   map[string]*Step // the action that each goroutine is in, by its ID
	begun   []*Step
	actions map[string]int // has the name of each, with the count 0
	changes []string       // see Stale
	undrawn []string       // see Undrawn
}

// A Test is a *testing.T, which the simulator may not import.
type Test interface{ Helper() }

// A stream is the draws of one process with one label. It has the process's name and not its number, which shrinking changes.
type stream struct{ on, label string }

// An entry is an input that the run has drawn: a value, or the steps of a sequence so far.
type entry struct {
	on string
	value
	steps []*Step
	names []string // of the actions of a sequence
}

// A value is one with its generator.
type value struct {
	savedinput.Value
	decode tape.Decoder
}

// New returns the source of a run.
func New(sc *scenario.Scenario) *Source {
	s := &Source{
		sc: sc, pinned: map[stream][]savedinput.Input{}, counts: map[stream]int{}, steps: map[string]*Step{}, actions: map[string]int{},
	}
	for _, in := range sc.Inputs.Drawn {
		at := stream{in.On, in.Label}
		s.pinned[at] = append(s.pinned[at], in)
	}
	return s
}

// An origin is where the words for one draw come from.
type origin struct {
	key      uint64 // of the random words
	isPinned bool   // the words are those of saved, and zeros after them
	saved    savedinput.Input
}

// mostSimplest is how many draws beyond the pinned ones get the simplest value. Code may draw until it gets another.
const mostSimplest = 1000

// next returns the origin of the next draw of a stream. The run as a whole has only one value for each label.
func (s *Source) next(at stream) (_ origin, isRepeat bool) {
	nth := s.counts[at]
	s.counts[at]++
	if at.on == "" {
		nth, isRepeat = 0, nth > 0
	}
	from := origin{key: s.key(s.roleOf(at.on), at.label, nth), isPinned: s.sc.Inputs.Pinned && nth < len(s.pinned[at])+mostSimplest}
	if nth < len(s.pinned[at]) {
		from.saved = s.pinned[at][nth]
	}
	return from, isRepeat
}

func (s *Source) key(name, label string, nth int) uint64 {
	return keyOf(cmp.Or(s.sc.Inputs.Seed, s.sc.Seed), name, label, nth)
}

func keyOf(seed uint64, name, label string, nth int) uint64 {
	return prng.Key(seed, prng.Choice, uint64(history.Hash(0).Text(name)), uint64(history.Hash(0).Text(label)), uint64(nth)+1)
}

// roleOf returns the name of the process whose draws a process repeats.
func (s *Source) roleOf(process string) string {
	client, _, _ := strings.Cut(process, "/")
	if s.sc.Inputs.Like == "" || process == "" || slices.Contains(s.sc.Hosts(), client) {
		return process
	}
	return s.sc.Inputs.Like + process[len(client):]
}

// Draw returns the next value of a process or, if on is "", that of the run. Within an action, it is an argument of that.
func (s *Source) Draw(on, label string, decode tape.Decoder) (_ any, text string, err error) {
	from, into := s.reserve(stream{on, label})
	made, words, err := from.decode(decode)
	if err != nil {
		return nil, "", err
	}
	printed := decode.Text(made, words)
	text = printed.String()
	s.mu.Lock()
	defer s.mu.Unlock()
	*into = value{savedinput.Value{Label: label, Text: text, Tape: words.String()}, decode}
	if was := from.saved; was.Text != "" && !printed.Matches(was.Text) {
		const change = "the generator of %q has changed, and gives %.200s in place of %.200s " +
			`(or that value was edited: only its field "tape" counts)`
		s.changes = append(s.changes, fmt.Sprintf(change, label, text, was.Text))
	}
	return made, text, nil
}

// reserve returns the origin of a value, and its place in the notes.
func (s *Source) reserve(at stream) (origin, *value) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.steps) > 0 && at.on != "" {
		if step := s.steps[callsite.Goroutine()]; step != nil && step.Name != "" {
			return step.reserve(at.label)
		}
	}
	from, isRepeat := s.next(at)
	e := &entry{on: at.on}
	e.Label = at.label
	if !isRepeat {
		s.entries = append(s.entries, e)
	}
	return from, &e.value
}

// decode makes a value. If a filter rejects the pinned words, random ones take their place.
func (from origin) decode(generator tape.Decoder) (made any, words tape.Tape, err error) {
	const tries = 100
	if from.isPinned {
		saved, _ := tape.Parse(from.saved.Tape) // the scenario is checked
		made, words, err = generator.Extend(saved, tape.Zero, tape.MostZeros)
		if err != tape.ErrRejected && err != tape.ErrShort {
			return made, words, err
		}
	}
	random := prng.NewStream(from.key)
	for range tries {
		made, words, err = generator.Extend(nil, random.Next, tape.MostRandom)
		if err != tape.ErrRejected {
			break
		}
	}
	return made, words, err
}

// Stale returns how a value or an action that the scenario pins has changed, or "". The source is nil if the run drew nothing.
func (s *Source) Stale() string {
	if s == nil || len(s.changes) == 0 {
		return ""
	}
	return slices.Min(s.changes)
}

// Undrawn names a pinned label that its process or action no longer draws at all, or returns "". It may have been renamed,
// but a fix can also keep the code from getting there.
func (s *Source) Undrawn(pinned savedinput.Inputs) string {
	if s != nil && len(s.undrawn) > 0 {
		return slices.Min(s.undrawn)
	}
	for _, in := range pinned.Drawn {
		switch isDrawn := s != nil && s.counts[stream{in.On, in.Label}] > 0; {
		case isDrawn:
		case in.IsSequence():
			return in.On + " no longer calls simtest.Repeat"
		default:
			return fmt.Sprintf("%s no longer generates %q", cmp.Or(in.On, "the code"), in.Label)
		}
	}
	return ""
}
