package clock

import (
	"context"
	"testing"
	"time"

	"github.com/jonboulle/clockwork"
)

func TestWithDeadline(t *testing.T) {
	fake := clockwork.NewFakeClock()
	ctx, cancel := WithDeadline(t.Context(), fake, fake.Now().Add(time.Hour))
	defer cancel()
	fake.Advance(time.Hour - 1)
	if ctx.Err() != nil {
		t.Error("it ended early")
	}
	fake.Advance(1)
	<-ctx.Done()
	past, cancel := WithDeadline(t.Context(), fake, fake.Now())
	cancel()
	early, cancel := WithDeadline(t.Context(), fake, fake.Now().Add(1))
	cancel()
	got := [...]error{ctx.Err(), past.Err(), early.Err()}
	if got != [...]error{context.DeadlineExceeded, context.DeadlineExceeded, context.Canceled} {
		t.Error(got)
	}
}

func TestForeign(t *testing.T) {
	injected, cancel := WithTimeout(context.Background(), clockwork.NewFakeClock(), time.Hour)
	defer cancel()
	standard, cancel := context.WithTimeout(injected, time.Hour)
	defer cancel()
	if Foreign(injected) || !Foreign(standard) {
		t.Error(Foreign(injected), Foreign(standard))
	}
}

func TestParseDuration(t *testing.T) {
	if d, err := ParseDuration("1m30s"); err != nil || time.Duration(d) != 90*time.Second {
		t.Error(d, err)
	}
	if _, err := ParseDuration("30"); err == nil {
		t.Error("a duration without a unit is accepted")
	}
}
