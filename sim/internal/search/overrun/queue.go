package overrun

import (
	"cmp"
	"slices"
)

// perKind is how many overruns of one kind a Queue keeps.
const perKind = 4

// A Queue chooses among the overruns of many runs. The zero value is empty.
type Queue struct {
	kinds [][]Overrun // each has the overruns of one kind, the longest first, and is not empty
}

// Add keeps an overrun if it is among the longest of its kind. A bisection shows nearly the same overrun again and again, so
// only the longer of two similar ones stays.
func (q *Queue) Add(v Overrun) {
	i := slices.IndexFunc(q.kinds, func(list []Overrun) bool { return list[0].Kind == v.Kind })
	if i < 0 {
		q.kinds = append(q.kinds, []Overrun{v})
		return
	}
	list := append(q.kinds[i], v)
	slices.SortStableFunc(list, func(a, b Overrun) int { return cmp.Compare(b.Length(), a.Length()) })
	list = slices.CompactFunc(list, areSimilar)
	q.kinds[i] = list[:min(len(list), perKind)]
}

// areSimilar reports whether the lengths of two overruns are within a tenth of each other.
func areSimilar(a, b Overrun) bool {
	short, long := min(a.Length(), b.Length()), max(a.Length(), b.Length())
	return long-short <= long/10
}

// Next removes an overrun and returns it. The kinds take turns, so that a harmless one does not use up the reruns.
func (q *Queue) Next() (_ Overrun, ok bool) {
	if len(q.kinds) == 0 {
		return Overrun{}, false
	}
	list := q.kinds[0]
	q.kinds = q.kinds[1:]
	if len(list) > 1 {
		q.kinds = append(q.kinds, list[1:])
	}
	return list[0], true
}
