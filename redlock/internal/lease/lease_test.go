package lease

import (
	"strings"
	"testing"
	"time"
)

const second = time.Second

var ten = Terms{TTL: 10 * second, Validity: 9 * second}

func at(d time.Duration) time.Time { return time.Unix(1, 0).Add(d) }

// count returns the tally of answers that are written with one letter for each node: yes, gone, others, wrong type,
// failed, or - for none yet.
func count(l *Lease, op Op, granted bool, answers string) *Tally {
	v := l.NewTally(op, Via{Nodes: len(answers), Granted: granted})
	for node, letter := range answers {
		if a := strings.IndexRune("fygow", letter); a >= 0 {
			l.Count(&v, node, Answer(a))
			if granted && op != Release && Answer(a) != Failed {
				l.Record(node, Answer(a) == Yes)
			}
		}
	}
	return &v
}

// granted returns a lease that began at 0, and is valid for 9 s.
func granted(t *testing.T, answers string) *Lease {
	l := Attempt(len(answers), ten, at(0))
	if o := l.Grant(count(&l, Acquire, true, answers), ten, 0, at(0)); o != OK {
		t.Fatalf("the grant by %s: outcome %d", answers, o)
	}
	return &l
}

// extend makes one attempt, which begins and ends at those times.
func extend(l *Lease, granted bool, answers string, t Terms, begin, end time.Duration) Outcome {
	e := NewExtension(Via{Nodes: len(answers), Granted: granted}, t)
	a, o := l.BeginExtend(&e, at(begin))
	if o != OK {
		return o
	}
	return l.EndExtend(&e, a, count(l, Extend, granted, answers), at(end))
}

func TestTerms(t *testing.T) {
	const ms, percent = time.Millisecond, billion / 100
	for _, c := range []struct {
		ttl    time.Duration
		factor int64
		buffer time.Duration
		want   Terms
	}{
		{30 * second, percent, 2 * ms, Terms{30 * second, 29_698 * ms}},
		{2*ms - 1, 0, 0, Terms{ms, ms}},                                                // nodes get whole milliseconds
		{ms, 1, 0, Terms{ms, ms - 1}},                                                  // the allowance is rounded up
		{second, 2 * billion, ms, Terms{second, -ms}},                                  // it is at most the TTL
		{8760 * time.Hour, 50 * percent, 0, Terms{8760 * time.Hour, 4380 * time.Hour}}, // nothing overflows
	} {
		if got := TermsFor(c.ttl, c.factor, c.buffer); got != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestTally(t *testing.T) {
	for _, c := range []struct {
		op            Op
		answers, want string
	}{
		{Acquire, "y", "won decided"},
		{Acquire, "yo", "lost decided"},
		{Acquire, "yy-", "won decided"},
		{Acquire, "yy--", ""},
		{Acquire, "yo-", ""},
		{Acquire, "ff-", "decided"},
		{Acquire, "oof--", ""}, // held or an outage?
		{Acquire, "oofo-", "lost decided"},
		{Acquire, "og-", "lost"}, // held, or free for a higher fencing token?
		{Acquire, "ogg", "lost decided low"},
		{Acquire, "ww-", "lost decided"},
		{Extend, "yg-", ""},
		{Extend, "ygf", "decided"},
		{Extend, "gf-", ""}, // it can't win, but may still prove a loss
		{Extend, "go-", "lost decided"},
		{Release, "yy-", "won"},
	} {
		l := Attempt(len(c.answers), ten, at(0))
		v, got := count(&l, c.op, true, c.answers), []string{}
		for i, is := range []bool{v.Won(), v.Lost(), v.Decided(), c.op == Acquire && v.FencingTokenTooLow()} {
			if is {
				got = append(got, []string{"won", "lost", "decided", "low"}[i])
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestEachNodeCountsOnce(t *testing.T) {
	l := Attempt(3, ten, at(0))
	v := count(&l, Acquire, true, "y--")
	for _, node := range []int{0, -1, 3} {
		if l.Count(v, node, Yes) || v.Won() {
			t.Errorf("a yes of node %d counts", node)
		}
	}
}

func TestGrant(t *testing.T) {
	for _, c := range []struct {
		answers           string
		took, minValidity time.Duration
		want              Outcome
		left              time.Duration
	}{
		{"yyf", second, 0, OK, 8 * second},
		{"yyf", 9*second - 1, 0, OK, 1},
		{"yyf", 9 * second, 0, TooLate, 0},
		{"yyf", second, 8 * second, OK, 8 * second},
		{"yyf", second + 1, 8 * second, TooLate, 0},
		{"yof", second, 0, Refused, 0},
		{"off", second, 0, NoQuorum, 0},
	} {
		l := Attempt(3, ten, at(0))
		got := l.Grant(count(&l, Acquire, true, c.answers), ten, c.minValidity, at(c.took))
		if left := l.Remaining(at(c.took)); got != c.want || left != c.left {
			t.Errorf("%+v: outcome %d, %v left", c, got, left)
		}
	}
}

func TestExtend(t *testing.T) {
	short := Terms{TTL: 2 * second, Validity: second}
	for _, c := range []struct {
		granting, extending string // in capitals if it goes through another lock
		terms               Terms
		begin, end          time.Duration
		want                Outcome
		deadline            time.Duration
	}{
		{"yyy", "yyf", ten, 3 * second, 4 * second, OK, 12 * second},
		{"yyy", "yyf", ten, 3 * second, 9*second - 1, OK, 12 * second},
		{"yyy", "yyy", ten, 3 * second, 9 * second, Expired, 9 * second},
		{"yyy", "yyy", ten, 9 * second, 9 * second, Expired, 9 * second},
		{"yyy", "yyy", short, second, second, OK, 9 * second},
		{"yyy", "yyy", short, second, 2 * second, TooLate, 9 * second},
		{"yyy", "ygf", ten, second, second, NoQuorum, 9 * second},
		{"yyy", "ygo", ten, second, second, Refused, 9 * second},
		{"yyyyy", "YYY", ten, second, second, OK, 10 * second},
		{"yyyyy", "YYF", ten, second, second, NoQuorum, 9 * second},
		{"yyyyy", "YGG", ten, second, second, NoQuorum, 9 * second}, // the other two may have the key
		{"yyyyy", "GGG", ten, second, second, Refused, 9 * second},
		{"yyy", "YYFFF", ten, second, second, NoQuorum, 9 * second},
	} {
		l, answers := granted(t, c.granting), strings.ToLower(c.extending)
		got := extend(l, answers == c.extending, answers, c.terms, c.begin, c.end)
		if got != c.want || !l.Deadline().Equal(at(c.deadline)) {
			t.Errorf("%+v: outcome %d, deadline %v", c, got, l.Deadline().Sub(at(0)))
		}
	}
}

func TestAdoptedLease(t *testing.T) {
	l := Adopt(time.Minute)
	if o := extend(&l, false, "yffff", ten, 0, 0); o != NoQuorum || l.Remaining(at(0)) > 0 || l.FewestNodes() != 1 {
		t.Errorf("after a failed extend: outcome %d, %+v", o, l)
	}
	o := extend(&l, false, "yyf", ten, time.Hour, time.Hour+second)
	if o != OK || l.Remaining(at(time.Hour)) != 9*second || l.FewestNodes() != 2 || l.LongestTTL() != time.Minute {
		t.Errorf("after an extend: outcome %d, %+v", o, l)
	}
}

func TestPooledAnswersCountFromFirstAttempt(t *testing.T) {
	l, e := granted(t, "yyy"), NewExtension(Via{Nodes: 3, Granted: true}, ten)
	l.BeginExtend(&e, at(second))
	e.Confirm(0)
	l.BeginExtend(&e, at(5*second))
	e.Confirm(0)
	if o := l.EndExtendByPool(&e, at(6*second)); o != NoQuorum {
		t.Errorf("one node twice: outcome %d", o)
	}
	e.Confirm(2)
	if o := l.EndExtendByPool(&e, at(6*second)); o != OK || !l.Deadline().Equal(at(10*second)) {
		t.Errorf("two nodes: outcome %d, deadline %v", o, l.Deadline().Sub(at(0)))
	}
}

// TestProbation: node 2 has got the key by a backfill.
func TestProbation(t *testing.T) {
	for _, c := range []struct {
		extends string // one after the other; in capitals if it goes through another lock
		want    Outcome
	}{
		{"yfy", NoQuorum},
		{"ygy", Refused},
		{"yyf yfy", OK},
		{"YYF", NoQuorum},
		{"YY", NoQuorum},
		{"YYY yfy", OK},
	} {
		l, got := granted(t, "yyo"), OK
		if nodes := l.BeginBackfill(ten.TTL, at(0)); nodes != 1<<2 {
			t.Fatalf("the backfill goes to %b", nodes)
		}
		l.Record(2, true)
		for written := range strings.FieldsSeq(c.extends) {
			answers := strings.ToLower(written)
			got = extend(l, answers == written, answers, ten, second, second)
		}
		if got != c.want {
			t.Errorf("%+v: outcome %d", c, got)
		}
	}
}

func TestProbationOutlastsEarlierExtend(t *testing.T) {
	l := granted(t, "yyo")
	l.BeginBackfill(ten.TTL, at(0))
	extend(l, true, "yyf", ten, second, second)
	l.Record(2, true) // node 1 may have lost the key meanwhile
	if o := extend(l, true, "yfy", ten, second, second); o != NoQuorum {
		t.Errorf("outcome %d", o)
	}
}

func TestRelease(t *testing.T) {
	for _, c := range []struct {
		before     func(*Lease)
		answers    string
		begin, end time.Duration
		ended, got Outcome
	}{
		{nil, "yyf", second, time.Hour, OK, OK},
		{nil, "yyy", 9 * second, 9 * second, Expired, OK},
		{nil, "ygf", second, second, OK, NoQuorum},
		{nil, "ygo", second, second, OK, Refused},
		{nil, "ygo", second, 9 * second, OK, ReleasedLate},
		{func(l *Lease) { l.Lose() }, "yyy", second, second, WasLost, OK},
		{func(l *Lease) { l.BeginRelease(at(0)) }, "ggg", second, second, OK, ReleasedTwice},
	} {
		l := granted(t, "yyy")
		if c.before != nil {
			c.before(l)
		}
		a := l.BeginRelease(at(c.begin))
		if l.Remaining(at(c.begin)) > 0 || l.Lose() {
			t.Errorf("%+v: the release has not ended the lease", c)
		}
		if got := l.EndRelease(a, count(l, Release, true, c.answers), at(c.end)); a.Ended != c.ended || got != c.got {
			t.Errorf("%+v: outcomes %d and %d", c, a.Ended, got)
		}
	}
}
