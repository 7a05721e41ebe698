package redlock_test

import (
	"flag"
	"testing"

	"driftlock/internal/goredis"

	"go.uber.org/goleak"
)

// TestMain also fails if a test leaves a goroutine behind.
func TestMain(m *testing.M) {
	flag.Parse()
	flag.Set("test.parallel", "8") // most tests wait for other programs
	goredis.DiscardLog()
	before := goleak.IgnoreCurrent()
	goleak.VerifyTestMain(awaitsProbes{m, before}, before)
}

// awaitsProbes lets the probes of the last test end. Each lasts up to a request's timeout, which is longer than goleak waits.
type awaitsProbes struct {
	*testing.M
	before goleak.Option
}

func (p awaitsProbes) Run() int {
	code := p.M.Run()
	for range 10 {
		if goleak.Find(p.before) == nil {
			break
		}
	}
	return code
}
