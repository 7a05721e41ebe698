package fence

import (
	"errors"
	"net/http"
	"testing"
)

func TestAdmitAndHighestWaitForNoWrite(t *testing.T) {
	var g Guard
	if err := g.Do("k", 41, func() error { return g.Admit("k", g.Highest("k")+1) }); err != nil {
		t.Fatal(err)
	}
	if g.Highest("k") != 42 || g.Highest("other") != 0 {
		t.Error(g.Highest("k"), g.Highest("other"))
	}
	if stale, none := g.Admit("k", 41), g.Admit("k", 0); !errors.Is(stale, ErrStale) || !errors.Is(none, ErrMissing) {
		t.Error(stale, none)
	}
}

func byPath(r *http.Request) string { return r.URL.Path }
