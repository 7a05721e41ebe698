package world

import "slices"

// This file pairs each write to a resource with the read that it is based on, so that the verdict can find lost updates.
//
// Say c1 reads a resource at step 10, c2 writes it at step 15, and c1 writes it at step 20. The event of c1's write gets
// the number 10, which shows that c1 has overwritten a value that it never saw.
//
// The code does not say which read it means. Usually it is the last read of the writing goroutine. But one goroutine may
// read and another write, and a handler on a host may do either for the client that has sent it a request.

// A readLog has the successful reads of a run, the oldest first. It lists each read under several readers.
type readLog map[reader][]*read

// A reader is a resource, and one goroutine or all goroutines of a process.
type reader struct {
	resource  string
	process   *Process
	goroutine string // "": any
}

// anyGoroutine returns the reader that stands for all goroutines of the same process.
func (r reader) anyGoroutine() reader { return reader{r.resource, r.process, ""} }

// sender returns the reader of the same resource that has sent a request.
func (r reader) sender(request *Request) reader {
	return reader{r.resource, request.From, request.Goroutine}
}

// A read is one successful read of a resource.
type read struct {
	step     int      // of its event in the history
	request  *Request // that its goroutine was handling, or nil
	isPaired bool     // with a write
	isStale  bool     // its goroutine has read again for the same request
}

// add records a read by a goroutine that is handling a request, or none if that is nil. A handler's read is also listed under
// the sender of the request, which gets the value in the reply.
func (log readLog) add(by reader, request *Request, step int) {
	if previous := log.latest(by, anyRead); previous != nil && previous.request == request {
		previous.isStale = true
	}
	readers := []reader{by, by.anyGoroutine()}
	if request != nil {
		readers = append(readers, by.sender(request), by.sender(request).anyGoroutine())
	}
	added := &read{step: step, request: request}
	for _, r := range readers {
		log[r] = append(log[r], added)
	}
}

// pair pairs a goroutine's write with a read, and returns the step of that read. It returns 0 if there is no such read, or if
// an earlier write has been paired with it.
func (log readLog) pair(writer reader, request *Request) (step uint32) {
	found := log.basis(writer, request)
	if found == nil || found.isPaired {
		return 0
	}
	found.isPaired = true
	return uint32(found.step)
}

// basis returns the read that a write is most likely based on, or nil. Request is the one that the writer is handling, if any.
func (log readLog) basis(writer reader, request *Request) *read {
	// The goroutine's own last read comes first. But a handler serves one request after another, so its read for another
	// request does not count, provided that we know which goroutine has sent this request.
	knowsSender := request != nil && request.Goroutine != ""
	if own := log.latest(writer, anyRead); own != nil && (own.request == request || !knowsSender) {
		return own
	}

	// Another goroutine of the process may have read the value, and handed it over.
	process := writer.anyGoroutine()
	isFree := func(r *read) bool { return r.request == request && !r.isPaired && !r.isStale }
	if request == nil {
		// Drop the reads that can never match again, so that the search stays short.
		log[process] = slices.DeleteFunc(log[process], func(r *read) bool { return r.request == nil && !isFree(r) })
		return log.latest(process, isFree)
	}
	if handedOver := log.latest(process, isFree); handedOver != nil {
		return handedOver
	}

	// Or the sender has read the value, and put it into its request. What it has read after sending does not count.
	sender := writer.sender(request)
	isBeforeRequest := func(r *read) bool { return r.step < request.Step }
	if sent := log.latest(sender, isBeforeRequest); sent != nil {
		return sent
	}
	return log.latest(sender.anyGoroutine(), isBeforeRequest)
}

// latest returns a reader's last read that meets a condition, or nil.
func (log readLog) latest(by reader, meets func(*read) bool) *read {
	for _, r := range slices.Backward(log[by]) {
		if meets(r) {
			return r
		}
	}
	return nil
}

func anyRead(*read) bool { return true }
