package queue

import (
	"cmp"
	"testing"

	"pgregory.net/rapid"
)

func TestOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var q Queue
		for i := range rapid.Int32Range(1, 100).Draw(t, "events") {
			at, kind, client := rapid.Int64Range(0, 9).Draw(t, "at"), rapid.Uint8Range(0, 3).Draw(t, "kind"), rapid.IntRange(-1, 3).Draw(t, "client")
			q.Push(at, kind, client, 0, i, 0)
		}
		for last := q.Pop(); q.Len() > 0; {
			next := q.Pop()
			if cmp.Or(cmp.Compare(last.At, next.At), cmp.Compare(last.Kind(), next.Kind()), cmp.Compare(last.Client(), next.Client()), cmp.Compare(last.A, next.A)) >= 0 {
				t.Fatalf("%+v comes before %+v", last, next)
			}
			last = next
		}
	})
}
