package simtest

import (
	"log/slog"

	"driftlock/sim"
	"driftlock/sim/bubble"
)

// LogHandler returns a handler that writes into the trace of the run, under the name of p's client. So the lines are
// shown only with a failure. They are no part of the run's hash, and may hold addresses or real times. Any goroutine
// may log. Options may be nil, as for [slog.NewTextHandler].
//
// On simulated machines, the default loggers of packages log and slog do the same without it.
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
	bubble.Log(w.p, string(line))
	return len(line), nil
}
