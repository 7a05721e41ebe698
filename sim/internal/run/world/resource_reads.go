package world

import (
	"context"
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/history"
)

// This file decides on which read of a resource a write rests, and for whom a handler makes them.

// serving returns the request on which the calling goroutine works, or nil. It looks through proxies, which are
// senders without a lock that have served a request themselves.
func (w *World) serving(ctx context.Context) *Request {
	r := w.driver.Serving(ctx)
	for r != nil && r.For != nil && !w.hasLocked(r.From.client.ID) {
		r = r.For
	}
	return r
}

// lockers are the clients that have asked for a known lock, as of some event. A section stands for one, except on a
// host, where it may only check the callers' lock.
type lockers struct {
	clients uint64 // a bit for each
	events  int
}

// hasLocked reports whether a client is among them by now.
func (w *World) hasLocked(client int) bool {
	l, h := &w.resources.lockers, &w.History
	for ; l.events < h.Len(); l.events++ {
		switch e := &h.All[l.events]; {
		case e.Kind == history.Wanted, e.Kind == history.Granted, e.Kind == history.Entered && !h.Scenario.Clients[e.Client].Host,
			e.Kind == history.Executed && e.Client >= 0 && lockop.Acquires(e.Op) && w.rules.IsLockKey(h.Text(e.Key)):
			l.clients |= 1 << e.Client
		}
	}
	return l.clients>>client&1 == 1
}

// A reader is a goroutine, or all of a process.
type reader struct {
	resource  string
	p         *Process
	goroutine string // "": any
}

type read struct {
	step     int
	request  *Request // for which it was made, if any
	used     bool     // a write rests on it
	repeated bool     // its goroutine has read again
}

// noteRead notes the read that is the next event.
func (r *Resource) noteRead(request *Request) {
	w, own := r.p.w, reader{r.name, r.p, callsite.Goroutine()}
	if w.resources.reads == nil {
		w.resources.reads = map[reader][]*read{}
	}
	if earlier := w.resources.reads[own]; len(earlier) > 0 && earlier[len(earlier)-1].request == request {
		earlier[len(earlier)-1].repeated = true
	}
	readers := []reader{own, {r.name, r.p, ""}}
	if request != nil {
		readers = append(readers, reader{r.name, request.From, request.Goroutine}, reader{r.name, request.From, ""})
	}
	latest := &read{step: w.History.Len() + 1, request: request}
	for _, who := range readers {
		w.resources.reads[who] = append(w.resources.reads[who], latest)
	}
}

// takeRead returns the step of the read on which a write of the caller rests, or 0.
func (r *Resource) takeRead(request *Request) (step uint32) {
	if len(r.p.w.resources.reads) == 0 {
		return 0
	}
	found := r.basis(request)
	if found == nil || found.used {
		return 0
	}
	found.used = true
	return uint32(found.step)
}

// basis returns the latest read that a write of the caller can know of, or nil.
func (r *Resource) basis(request *Request) *read {
	reads := r.p.w.resources.reads
	var own *read
	if list := reads[reader{r.name, r.p, callsite.Goroutine()}]; len(list) > 0 {
		own = list[len(list)-1]
	}
	switch {
	case own != nil && (own.request == request || request == nil || request.Goroutine == ""):
		return own
	case request == nil:
		return r.unused(nil)
	}
	if forRequest := r.unused(request); forRequest != nil {
		return forRequest
	}
	// A request that is late knows nothing of what its sender has read since.
	earlier := func(x *read) bool { return x.step < request.Step }
	if x := last(reads[reader{r.name, request.From, request.Goroutine}], earlier); x != nil {
		return x
	}
	return last(reads[reader{r.name, request.From, ""}], earlier)
}

// unused returns the latest read of the process for a request, or for none, on which no write rests yet.
func (r *Resource) unused(request *Request) *read {
	reads, all := r.p.w.resources.reads, reader{r.name, r.p, ""}
	if list, ok := reads[all]; ok && request == nil {
		reads[all] = slices.DeleteFunc(list, func(x *read) bool { return x.request == nil && (x.used || x.repeated) })
	}
	return last(reads[all], func(x *read) bool { return x.request == request && !x.used && !x.repeated })
}

func last(reads []*read, is func(*read) bool) *read {
	for _, x := range slices.Backward(reads) {
		if is(x) {
			return x
		}
	}
	return nil
}
