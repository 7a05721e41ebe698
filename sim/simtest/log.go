package simtest

import (
	"log/slog"

	"driftlock/sim"
	"driftlock/sim/internal/run/world"
)

// LogHandler returns a handler that writes log records into the trace of the run, under the name of p's client. You
// then see them only for a failing run, among the simulator's events:
//
//	logger := slog.New(simtest.LogHandler(p, nil))
//
// The options may be nil, as for slog.NewTextHandler, and any goroutine may log. The lines are not a part of the
// run's hash, so they may contain addresses or real times.
//
// In full simulation, the default loggers of packages log and slog already write into the trace.
func LogHandler(p *sim.Process, options *slog.HandlerOptions) slog.Handler {
	var o slog.HandlerOptions
	if options != nil {
		o = *options
	}
	replace := o.ReplaceAttr
	o.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
		switch {
		case len(groups) == 0 && a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime:
			return slog.Attr{} // the trace has the time
		case replace != nil:
			return replace(groups, a)
		}
		return a
	}
	return slog.NewTextHandler(traceWriter{p}, &o)
}

type traceWriter struct{ p *sim.Process }

func (w traceWriter) Write(line []byte) (int, error) {
	(*world.Process)(w.p).Log(string(line))
	return len(line), nil
}
