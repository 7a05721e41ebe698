package alarm

import "time"

// A timerHeap has the earliest timer on top. Each entry that moves misses the cache to tell its timer, so this
// heap is flat, and moves a quarter as many as container/heap would.
type timerHeap []entry

type entry struct {
	due   time.Duration
	timer *timer
}

const children = 4

func (h *timerHeap) add(e entry) {
	*h = append(*h, e)
	h.settle(len(*h)-1, e)
}

func (h *timerHeap) remove(i int) {
	n := len(*h) - 1
	last := (*h)[n]
	(*h)[i].timer.index = -1
	(*h)[n] = entry{}
	*h = (*h)[:n]
	if i < n {
		h.settle(i, last)
	}
}

// settle moves the free place i up or down until e belongs there.
func (h timerHeap) settle(i int, e entry) {
	for parent := (i - 1) / children; i > 0 && e.due < h[parent].due; parent = (i - 1) / children {
		h.put(i, h[parent])
		i = parent
	}
	for child := h.earliestChild(i); child > 0 && h[child].due < e.due; child = h.earliestChild(i) {
		h.put(i, h[child])
		i = child
	}
	h.put(i, e)
}

// earliestChild returns 0 if i has none.
func (h timerHeap) earliestChild(i int) (earliest int) {
	for child := children*i + 1; child < min(children*(i+1)+1, len(h)); child++ {
		if earliest == 0 || h[child].due < h[earliest].due {
			earliest = child
		}
	}
	return earliest
}

func (h timerHeap) put(i int, e entry) { h[i], e.timer.index = e, i }
