package fence_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/redlock/fence"
)

func TestGuard(t *testing.T) {
	t.Parallel()
	var g fence.Guard
	for i, s := range []struct {
		key   string
		fence uint64
		want  error
	}{
		{"k", 0, fence.ErrMissing},
		{"k", 41, nil},
		{"k", 41, nil}, // the same holder writes again
		{"k", 42, nil},
		{"k", 41, fence.ErrStale},
		{"k", 1<<64 - 1, nil},
		{"k", 1<<63 - 1, fence.ErrStale},
		{"other", 1, nil},
	} {
		ran := false
		err := g.Do(s.key, s.fence, func() error { ran = true; return nil })
		if !errors.Is(err, s.want) || ran != (s.want == nil) {
			t.Errorf("step %d, %q with %d: %v, written %v; want %v", i, s.key, s.fence, err, ran, s.want)
		}
	}
}

// TestGuardWaits: a write with a higher number waits until the one before it has finished.
func TestGuardWaits(t *testing.T) {
	t.Parallel()
	var g fence.Guard
	var last int
	second := make(chan error)
	g.Do("k", 41, func() error {
		go func() { second <- g.Do("k", 42, func() error { last = 42; return nil }) }()
		time.Sleep(20 * time.Millisecond)
		last = 41
		return nil
	})
	if err := <-second; err != nil || last != 42 {
		t.Errorf("%d wrote last: %v", last, err)
	}
}

// TestGuardClaim: a read after the claim sees the write that was running, and no older write follows.
func TestGuardClaim(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g fence.Guard
		n := 0
		increment := func() error { time.Sleep(time.Minute); n++; return nil }
		go g.Do("k", 41, increment)
		synctest.Wait()

		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := g.Claim(impatient, "k", 42); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a claim that can't wait for the write: %v", err)
		}
		if err := g.Claim(t.Context(), "k", 42); err != nil || n != 1 {
			t.Errorf("read %d after the claim: %v", n, err)
		}
		for token, want := range map[uint64]error{0: fence.ErrMissing, 41: fence.ErrStale, 42: nil} {
			claim, write := g.Claim(t.Context(), "k", token), g.Do("k", token, increment)
			if !errors.Is(claim, want) || !errors.Is(write, want) {
				t.Errorf("token %d: claim %v, write %v; want %v", token, claim, write, want)
			}
		}
		if err := g.Do("k", 43, increment); err != nil { // no claim is still in flight
			t.Error(err)
		}
	})
}

// Behind a Handler, a read with the token is a claim.
func ExampleHandler() {
	byPath := func(r *http.Request) string { return r.URL.Path }
	store := fence.Handler(new(fence.Guard), byPath, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	send := func(method string, token uint64) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, "/counter", nil)
		fence.SetHeader(r.Header, token)
		store.ServeHTTP(w, r)
		fmt.Println(method, "with", token, "gets", w.Code)
	}
	send("GET", 41) // then this holder is paused
	send("GET", 42)
	send("PUT", 41)
	send("PUT", 42)
	// Output:
	// GET with 41 gets 200
	// GET with 42 gets 200
	// PUT with 41 gets 412
	// PUT with 42 gets 200
}
