package gate

import "testing"

func TestTicketThatHadItsTurnGoesFirst(t *testing.T) {
	var q tickets
	early, again, late := &Ticket{}, &Ticket{HadTurn: true}, &Ticket{}
	for _, k := range []*Ticket{early, again, late} {
		q.add(k)
	}
	for i, want := range []*Ticket{again, early, late} {
		if q.oldest() != want || q.takeTurn() != want {
			t.Fatalf("turn %d went to another ticket", i)
		}
		q.remove(want)
	}
}
