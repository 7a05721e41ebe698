package repeat

import (
	"context"
	cryptorand "crypto/rand"
	"hash/maphash"
	"iter"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"
	"unique"
)

// An operation uses one feature of Go whose result could depend on the real computer.
type operation struct {
	name string
	run  func(*state, step)
}

var operations = []operation{
	{"go", func(s *state, st step) { go s.do(st.body) }},
	{"WaitGroup", (*state).group},
	{"time.AfterFunc", func(s *state, st step) { time.AfterFunc(tenths(st.a), func() { s.do(st.body) }) }},
	{"context.AfterFunc", func(s *state, st step) { context.AfterFunc(s.contexts[st.a], func() { s.do(st.body) }) }},
	{"Once", func(s *state, st step) { s.onces[st.a].Do(func() { s.sleep(st) }) }},
	{"iter.Pull", (*state).pull},
	{"send", (*state).send},
	{"receive", (*state).receive},
	{"select", (*state).selectAny},
	{"poll", (*state).poll},
	{"reflect.Select", (*state).selectByReflection},
	{"Timer.Reset", func(s *state, st step) { s.notef("%v", s.timers[st.a].Reset(tenths(st.b))) }},
	{"Timer.Stop", func(s *state, st step) { s.notef("%v", s.timers[st.a].Stop()) }},
	{"Ticker.Reset", func(s *state, st step) { s.tickers[st.a].Reset(tenths(st.b + 1)) }},
	{"tick", func(s *state, st step) { s.notef("%v", <-s.tickers[st.a].C) }},
	{"cancel", func(s *state, st step) { s.cancels[st.a]() }},
	{"child contexts", (*state).fanOut},
	{"Mutex", func(s *state, st step) { hold(&s.mutexes[st.a], tenths(st.b)) }},
	{"RWMutex.Lock", func(s *state, st step) { hold(&s.rw, tenths(st.b)) }},
	{"RWMutex.RLock", func(s *state, st step) { hold(s.rw.RLocker(), tenths(st.b)) }},
	{"Cond.Wait", (*state).wait},
	{"Cond.Broadcast", func(s *state, _ step) { s.cond.Broadcast() }},
	{"Pool", (*state).usePool},
	{"sync.Map", (*state).rangeSyncMap},
	{"map", (*state).rangeMap},
	{"unique.Make", func(_ *state, st step) { unique.Make(st.bits) }},
	{"math/rand", func(s *state, _ step) { s.notef("%d", rand.Int()) }},
	{"crypto/rand", func(s *state, _ step) { s.note(cryptorand.Text()) }},
	{"maphash", func(s *state, _ step) { s.notef("%d", maphash.String(maphash.MakeSeed(), "k")) }},
	{"Gosched", func(*state, step) { runtime.Gosched() }},
	{"time.Now", func(s *state, _ step) { s.notef("%v", time.Now()) }},
}

func (*state) sleep(st step) { time.Sleep(tenths(st.a)) }

func (s *state) group(st step) {
	var all sync.WaitGroup
	for range st.a + 1 {
		all.Go(func() { s.do(st.body) })
	}
	all.Wait()
}

// pull runs steps in an iterator. That reads the clock before each, where it can be preempted.
func (s *state) pull(st step) {
	next, stop := iter.Pull(func(yield func(time.Time) bool) {
		for _, inner := range st.body {
			began := time.Now()
			inner.run(s, inner)
			if !yield(began) {
				return
			}
		}
	})
	defer stop()
	for range 2 + st.a {
		began, _ := next()
		s.notef("pulled %v", began)
	}
}

func (s *state) send(st step) {
	time.AfterFunc(tenths(st.b), func() { s.notef("received %d", <-s.channels[st.a]) })
	s.channels[st.a] <- st.bits
}

func (s *state) receive(st step) {
	time.AfterFunc(tenths(st.b), func() { s.channels[st.a] <- st.bits })
	s.notef("received %d", <-s.channels[st.a])
}

// timer returns the channel of a shared timer, a shared ticker or a new timer.
func (s *state) timer(bits int) <-chan time.Time {
	i := bits / 4 % copies
	switch bits % 4 {
	case 0:
		return s.timers[i].C
	case 1:
		return s.tickers[i].C
	}
	return time.After(tenths(i))
}

func (s *state) selectAny(st step) {
	select {
	case value := <-s.channels[st.a]:
		s.notef("received %d", value)
	case s.channels[st.b] <- st.bits:
		s.note("sent")
	case <-s.timer(st.bits):
		s.note("first timer")
	case <-s.timer(st.bits >> 8):
		s.note("second timer")
	case <-s.contexts[st.a].Done():
		s.notef("%v", s.contexts[st.a].Err())
	}
}

func (s *state) poll(st step) {
	select {
	case value := <-s.channels[st.a]:
		s.notef("received %d", value)
	case <-s.timer(st.bits):
		s.note("timer")
	default:
	}
}

func (s *state) selectByReflection(st step) {
	cases := make([]reflect.SelectCase, 3)
	for i := range cases {
		timer := s.timer(st.bits >> (6 * i))
		cases[i] = reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(timer)}
	}
	chosen, _, _ := reflect.Select(cases)
	s.notef("case %d", chosen)
}

// fanOut gives a context more children than a map keeps in the order of their insertion.
func (s *state) fanOut(st step) {
	for i := range 12 {
		child, cancel := context.WithTimeout(s.contexts[st.a], tenths(st.b+1))
		context.AfterFunc(child, func() {
			s.notef("child %d: %v", i, child.Err())
			cancel()
		})
	}
}

func hold(mutex sync.Locker, length time.Duration) {
	mutex.Lock()
	defer mutex.Unlock()
	time.Sleep(length)
}

func (s *state) wait(st step) {
	s.cond.L.Lock()
	defer s.cond.L.Unlock()
	time.AfterFunc(tenths(st.a+1), s.cond.Signal)
	s.cond.Wait()
}

func (s *state) usePool(st step) {
	if last, isKept := s.pool.Get().(*step); isKept {
		s.notef("got %d", last.bits)
	}
	s.pool.Put(&st)
}

func (s *state) rangeSyncMap(st step) {
	for i := range 6 {
		s.syncMap.Store((st.bits+i)%64, true)
	}
	var keys []int
	for key := range s.syncMap.Range {
		keys = append(keys, key.(int))
	}
	s.notef("%v", keys)
}

func (s *state) rangeMap(st step) {
	set := map[string]bool{}
	for i := range st.bits % 24 {
		set[strconv.Itoa(i)] = true
	}
	s.notef("%v", slices.Collect(maps.Keys(set)))
}
