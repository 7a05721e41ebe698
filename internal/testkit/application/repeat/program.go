// Package repeat draws concurrent programs that note each of their steps. Its tests check that one scenario always gives
// the same steps. The programs are not in test files, because the simulator does not preempt those.
package repeat

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// copies is how many channels, timers, contexts and mutexes the goroutines of a program share.
const copies = 3

// A program has the steps of each goroutine that it starts with.
type program [][]step

type step struct {
	operation
	a, b int    // below copies; each chooses a shared object or a duration
	bits int    // for any further choice
	body []step // for the operations that run other steps
}

// drawProgram uses about half of the operations, so that each of those is frequent.
func drawProgram(seed uint64) program {
	random := rand.New(rand.NewPCG(seed, 1))
	chosen := slices.DeleteFunc(slices.Clone(operations), func(operation) bool { return random.IntN(2) == 0 })
	chosen = append(chosen, operation{"sleep", (*state).sleep})
	goroutines := make(program, 2+random.IntN(4))
	for i := range goroutines {
		goroutines[i] = drawSteps(random, chosen, 2)
	}
	return goroutines
}

func drawSteps(random *rand.Rand, from []operation, depth int) []step {
	steps := make([]step, 2+random.IntN(5))
	for i := range steps {
		steps[i] = step{
			operation: from[random.IntN(len(from))],
			a:         random.IntN(copies),
			b:         random.IntN(copies),
			bits:      random.IntN(1 << 20),
		}
		if depth > 0 {
			steps[i].body = drawSteps(random, from, depth-1)
		}
	}
	return steps
}

// tenths returns a round duration, so that many timers are due together.
func tenths(n int) time.Duration { return time.Duration(n) * 100 * time.Millisecond }

// A state is what the goroutines of a program share. Its fields are set before the first starts.
type state struct {
	note     func(line string)
	channels [copies]chan int
	timers   [copies]*time.Timer
	tickers  [copies]*time.Ticker
	contexts [copies]context.Context
	cancels  [copies]context.CancelFunc
	mutexes  [copies]sync.Mutex
	onces    [copies]sync.Once
	rw       sync.RWMutex
	cond     *sync.Cond
	pool     sync.Pool
	syncMap  sync.Map
}

// run runs the program for three seconds.
func (p program) run(ctx context.Context, note func(line string)) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	s := &state{note: note, cond: sync.NewCond(new(sync.Mutex))}
	for i := range copies {
		note("set-up")
		s.channels[i] = make(chan int, i)
		s.timers[i] = time.NewTimer(tenths(2))
		s.tickers[i] = time.NewTicker(tenths(i + 1))
		s.contexts[i], s.cancels[i] = context.WithTimeout(ctx, tenths(4))
	}
	for _, steps := range p {
		go s.do(steps)
	}
	<-ctx.Done()
}

func (s *state) do(steps []step) {
	for _, st := range steps {
		st.run(s, st)
		s.notef("%s %d is done", st.name, st.bits)
	}
}

func (s *state) notef(format string, args ...any) { s.note(fmt.Sprintf(format, args...)) }
