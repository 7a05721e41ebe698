package target

import "testing"

func TestWhichWorkIsOfOneKind(t *testing.T) {
	kind := WorkKind{Work: Work{"job-7", true}, Stack: 1}
	for _, c := range []struct {
		name  string
		stack uint64
		want  bool
	}{{"job-7", 2, true}, {"job-8", 1, true}, {"job-8", 0, true}, {"job-8", 2, false}, {"mail", 1, false}} {
		if got := kind.Has(Mark{Work: Work{c.name, true}, Stack: c.stack}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
