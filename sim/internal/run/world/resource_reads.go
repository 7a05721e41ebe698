package world

import (
	"context"
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/history"
)

// This file pairs each write to a resource with the read that it is based on, so that the verdict can find lost updates.
//
// Say c1 reads a resource at step 10, c2 writes it at step 15, and c1 writes it at step 20. The event of c1's write gets
// the number 10, which shows that c1 has overwritten a value that it never saw.
//
// The code does not say which read it means. Usually it is the last read of the writing goroutine. But one goroutine may
// read and another write, and a handler on a host may do either for the client that has sent it a request.

// serving returns the request that the calling goroutine is handling, or nil. If that request came through proxies, it
// returns the original one. A sender counts as a proxy if it was handling a request itself, and has never used a lock.
func (w *World) serving(ctx context.Context) *Request {
	r := w.driver.Serving(ctx)
	for r != nil && r.For != nil && !w.hasLocked(r.From.client.ID) {
		r = r.For
	}
	return r
}

// lockers are the clients that have used a lock so far.
type lockers struct {
	clients uint64 // a bit for each
	events  int    // how much of the history has been searched
}

// hasLocked reports whether a client has used a lock so far.
func (w *World) hasLocked(client int) bool {
	l, h := &w.resources.lockers, &w.History
	for ; l.events < h.Len(); l.events++ {
		if e := &h.All[l.events]; w.usesLock(e) {
			l.clients |= 1 << e.Client
		}
	}
	return l.clients>>client&1 == 1
}

// usesLock reports whether an event shows that its client uses a lock.
func (w *World) usesLock(e *history.Event) bool {
	switch h := &w.History; e.Kind {
	case history.Wanted, history.Granted:
		return true
	case history.Entered: // a critical section implies a lock, but one on a host may only check the lock of its callers
		return !h.Scenario.Clients[e.Client].Host
	case history.Executed:
		return e.Client >= 0 && lockop.Acquires(e.Op) && w.rules.IsLockKey(h.Text(e.Key))
	}
	return false
}

// A reader is the key under which reads are listed: a resource, and one goroutine or all goroutines of a process.
type reader struct {
	resource  string
	p         *Process
	goroutine string // "": any
}

// A read is one successful read of a resource.
type read struct {
	step     int      // of its event
	request  *Request // that its goroutine was handling, or nil
	used     bool     // a write has been paired with it
	repeated bool     // its goroutine has read again for the same request, so it is out of date
}

// noteRead remembers a read whose event is about to be recorded. It lists the read under the calling goroutine and its
// process. A handler's read is also listed under the sender of the request, which gets the value in the reply.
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

// takeRead pairs a write of the calling goroutine with a read, and returns the step of that read. It returns 0 if there is
// none, or if an earlier write has taken it.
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

// basis returns the read that a write of the calling goroutine is most likely based on, or nil. Request is the one that
// the goroutine is handling, if any.
func (r *Resource) basis(request *Request) *read {
	reads := r.p.w.resources.reads
	var own *read
	if list := reads[reader{r.name, r.p, callsite.Goroutine()}]; len(list) > 0 {
		own = list[len(list)-1]
	}
	// The goroutine's own last read comes first. But a handler serves one request after another, so its read for another
	// request does not count, provided that we know which goroutine has sent this one.
	knowsSender := request != nil && request.Goroutine != ""
	if own != nil && (own.request == request || !knowsSender) {
		return own
	}
	// Another goroutine of the process may have read the value, and handed it over.
	if handedOver := r.unused(request); handedOver != nil || request == nil {
		return handedOver
	}
	// Or the sender has read the value, and put it into its request. What it has read after sending does not count.
	earlier := func(x *read) bool { return x.step < request.Step }
	if x := last(reads[reader{r.name, request.From, request.Goroutine}], earlier); x != nil {
		return x
	}
	return last(reads[reader{r.name, request.From, ""}], earlier)
}

// unused returns the process's latest read that is neither paired nor out of date, or nil. The read must have been made
// for the given request or, if that is nil, for none.
func (r *Resource) unused(request *Request) *read {
	reads, all := r.p.w.resources.reads, reader{r.name, r.p, ""}
	if list, ok := reads[all]; ok && request == nil { // drop the reads that can never match, so that the search stays short
		reads[all] = slices.DeleteFunc(list, func(x *read) bool { return x.request == nil && (x.used || x.repeated) })
	}
	return last(reads[all], func(x *read) bool { return x.request == request && !x.used && !x.repeated })
}

// last returns the latest of some reads that meets a condition, or nil.
func last(reads []*read, is func(*read) bool) *read {
	for _, x := range slices.Backward(reads) {
		if is(x) {
			return x
		}
	}
	return nil
}
