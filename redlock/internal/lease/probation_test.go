package lease

import "testing"

var (
	granting   = Via{Nodes: 3, Granted: true}
	tenSeconds = Terms{TTL: 10 * second, Validity: 10 * second}
)

// grantedByAll returns a lease whose key all three nodes have.
func grantedByAll() *Lease {
	l := Attempt(3, tenSeconds, at(0))
	v := l.NewTally(Acquire, granting)
	for node := range 3 {
		l.Count(&v, node, Yes)
		l.Record(node, true)
	}
	l.Grant(&v, tenSeconds, 0, at(0))
	return &l
}

// beginWinningExtend begins an extend, and returns the function by which nodes 1 and 2 win it.
func beginWinningExtend(t *testing.T, l *Lease) (win func()) {
	e := NewExtension(granting, tenSeconds)
	a, _ := l.BeginExtend(&e, at(0))
	return func() {
		v := l.NewTally(Extend, granting)
		l.Count(&v, 1, Yes)
		l.Count(&v, 2, Yes)
		if o := l.EndExtend(&e, a, &v, at(0)); o != OK {
			t.Fatalf("the extend: outcome %d", o)
		}
	}
}

// TestEarlierExtendEndsNoProbation: its answers may be older than the loss. The backfill's own answer is lost.
func TestEarlierExtendEndsNoProbation(t *testing.T) {
	l := grantedByAll()
	win := beginWinningExtend(t, l)
	l.Record(0, false)
	l.BeginBackfill(tenSeconds.TTL, at(0))
	l.Record(0, true)
	win()
	if !l.Probation(granting).Has(0) {
		t.Error("an extend that began before the loss has ended the probation")
	}
	beginWinningExtend(t, l)()
	if l.Probation(granting) != 0 {
		t.Error("the next extend has not ended the probation")
	}
}

// TestSlowBackfillBeginsANewProbation: of two backfills, the second arrives when the node has lost the key of the first.
func TestSlowBackfillBeginsANewProbation(t *testing.T) {
	l := grantedByAll()
	l.Record(0, false)
	l.BeginBackfill(tenSeconds.TTL, at(0))
	l.BeginBackfill(tenSeconds.TTL, at(0))
	l.RecordBackfill(0)
	beginWinningExtend(t, l)()
	win := beginWinningExtend(t, l)
	l.RecordBackfill(0)
	win()
	if !l.Probation(granting).Has(0) {
		t.Error("the node counts, although no extend has begun since it got the key")
	}
}
