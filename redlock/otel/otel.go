// Package otel sends metrics and spans about a lock to OpenTelemetry. It is a separate module, so
// only programs that use it depend on OpenTelemetry.
//
//	observer, err := otel.New()
//	dl, err := redlock.New(nodes, redlock.WithObserver(observer))
//
// These are the metrics:
//
//	name                      type       attribute     what it measures
//	redlock.acquire.duration  histogram  outcome       how long Acquire and TryAcquire took
//	redlock.acquire.attempts  counter    outcome       attempts to acquire
//	redlock.acquire.delays    counter                  attempts that waited for capacity (redlock.Delayed)
//	redlock.validity          histogram                how much validity was left when a lock was granted
//	redlock.extend.duration   histogram                how long extensions took that succeeded
//	redlock.release.duration  histogram  outcome       how long releases took
//	redlock.losses            counter    outcome       locks that were lost before their release
//	redlock.node.failures     counter    redlock.node  failures of a node, by its index
//
// Histograms are in seconds. An outcome is granted, released, held (by another client), no_quorum,
// overloaded, too_late, expired, lost, unknown, max_hold, closed, cancelled or error. No metric has
// the key of a lock, because there may be too many keys.
//
// The spans redlock.acquire, redlock.extend and redlock.release are children of the caller's span.
// They have the key and the number of attempts. If another client holds the lock, that is no error
// of the span. A delay, a call that waits for itself, a lost lock and a failed node are events of
// the caller's span. A key or an error that is not UTF-8 is recorded as a quoted Go string.
package otel

import (
	"context"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"driftlock/redlock"

	api "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// scope is the name of the instrumentation.
const scope = "driftlock/redlock"

// An Option changes a setting of an Observer.
type Option func(*config)

type config struct {
	meters  metric.MeterProvider
	tracers trace.TracerProvider
}

// WithMeterProvider sets where metrics go. The default is the global provider.
func WithMeterProvider(p metric.MeterProvider) Option { return func(c *config) { c.meters = p } }

// WithTracerProvider sets where spans go. The default is the global provider.
func WithTracerProvider(p trace.TracerProvider) Option { return func(c *config) { c.tracers = p } }

// An Observer is a redlock.Observer for any number of locks. Use New to make one.
type Observer struct {
	tracer trace.Tracer

	acquire, validity, extend, release metric.Float64Histogram
	attempts, delays, losses, failures metric.Int64Counter
}

// New returns an Observer. The error comes from the meter provider, or says that a provider is nil.
func New(opts ...Option) (*Observer, error) {
	c := config{meters: api.GetMeterProvider(), tracers: api.GetTracerProvider()}
	for _, o := range opts {
		if o != nil {
			o(&c)
		}
	}
	if c.meters == nil || c.tracers == nil {
		return nil, errors.New("otel: a provider is nil")
	}
	o := &Observer{tracer: c.tracers.Tracer(scope)}
	meter := c.meters.Meter(scope)
	var wrong []error
	histogram := func(name, about string, bounds ...float64) metric.Float64Histogram {
		h, err := meter.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(about), metric.WithExplicitBucketBoundaries(bounds...))
		wrong = append(wrong, err)
		return h
	}
	counter := func(name, unit, about string) metric.Int64Counter {
		n, err := meter.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(about))
		wrong = append(wrong, err)
		return n
	}
	short := []float64{0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30, 60}
	o.acquire = histogram("redlock.acquire.duration", "How long calls of Acquire and TryAcquire took.", short...)
	o.validity = histogram("redlock.validity", "How much validity was left when a lock was granted.", 0.01, 0.1, 0.5, 1, 2, 5, 10, 20, 30, 60, 300, 3600)
	o.extend = histogram("redlock.extend.duration", "How long extensions that succeeded took.", short...)
	o.release = histogram("redlock.release.duration", "How long releases took.", short...)
	o.attempts = counter("redlock.acquire.attempts", "{attempt}", "Attempts to acquire a lock.")
	o.delays = counter("redlock.acquire.delays", "{attempt}", "Attempts that waited a node timeout for capacity.")
	o.losses = counter("redlock.losses", "{lock}", "Locks that were lost before their release.")
	o.failures = counter("redlock.node.failures", "{failure}", "Requests that failed on a node or got no answer.")
	return o, errors.Join(wrong...)
}

// outcomeOf returns the attribute outcome for err, or well if err is nil.
func outcomeOf(err error, well string) string {
	switch {
	case err == nil:
		return well
	case errors.Is(err, redlock.ErrLockAlreadyHeld):
		return "held"
	case errors.Is(err, redlock.ErrMaxHold):
		return "max_hold"
	case errors.Is(err, redlock.ErrValidityExpired):
		return "too_late"
	case errors.Is(err, redlock.ErrLockExpired):
		return "expired"
	case errors.Is(err, redlock.ErrLockNotHeld):
		return "lost"
	case errors.Is(err, redlock.ErrReleaseUnknown):
		return "unknown"
	case errors.Is(err, redlock.ErrClosed):
		return "closed"
	case errors.Is(err, redlock.ErrOverloaded):
		return "overloaded"
	case errors.Is(err, redlock.ErrNoQuorum):
		return "no_quorum"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return "cancelled"
	}
	return "error"
}

// Observe implements redlock.Observer.
func (o *Observer) Observe(ctx context.Context, e redlock.Event) {
	took := e.Took.Seconds()
	switch e.Kind {
	case redlock.Attempted:
		o.attempts.Add(ctx, 1, outcome(e.Err, "granted"))
	case redlock.Delayed:
		o.delays.Add(ctx, 1)
		addEvent(ctx, "redlock.delayed", e)
	case redlock.WaitsForItself:
		addEvent(ctx, "redlock.waits_for_itself", e)
	case redlock.Granted, redlock.Refused:
		o.acquire.Record(ctx, took, outcome(e.Err, "granted"))
		if e.Kind == redlock.Granted {
			o.validity.Record(ctx, e.Remaining.Seconds())
		}
		o.span(ctx, "redlock.acquire", e, "granted")
	case redlock.Renewed:
		o.extend.Record(ctx, took)
		o.span(ctx, "redlock.extend", e, "granted")
	case redlock.Released:
		o.release.Record(ctx, took, outcome(e.Err, "released"))
		o.span(ctx, "redlock.release", e, "released")
	case redlock.Lost:
		o.losses.Add(ctx, 1, outcome(e.Err, "lost"))
		addEvent(ctx, "redlock.lost", e)
	case redlock.NodeFailed:
		o.failures.Add(ctx, 1, metric.WithAttributes(attribute.Int("redlock.node", e.Node)))
		addEvent(ctx, "redlock.node_failed", e, attribute.Int("redlock.node", e.Node))
	}
}

func outcome(err error, well string) metric.MeasurementOption {
	return metric.WithAttributes(attribute.String("outcome", outcomeOf(err, well)))
}

// span records a span that ends now and began e.Took ago.
func (o *Observer) span(ctx context.Context, name string, e redlock.Event, well string) {
	end := time.Now()
	_, s := o.tracer.Start(ctx, name, trace.WithTimestamp(end.Add(-e.Took)), trace.WithSpanKind(trace.SpanKindClient))
	if s.IsRecording() {
		s.SetAttributes(attribute.String("redlock.key", printable(e.Key)))
		s.SetAttributes(attribute.String("redlock.outcome", outcomeOf(e.Err, well)))
		if e.Attempt > 0 {
			s.SetAttributes(attribute.Int("redlock.attempts", e.Attempt))
		}
		if e.Remaining > 0 {
			s.SetAttributes(attribute.Float64("redlock.validity", e.Remaining.Seconds()))
		}
		if e.Err != nil && !errors.Is(e.Err, redlock.ErrLockAlreadyHeld) {
			err := e.Err
			if text := printable(err.Error()); text != err.Error() {
				err = errors.New(text)
			}
			s.RecordError(err, trace.WithTimestamp(end))
			s.SetStatus(codes.Error, err.Error())
		}
	}
	s.End(trace.WithTimestamp(end))
}

// addEvent adds an event to the caller's span.
func addEvent(ctx context.Context, name string, e redlock.Event, attrs ...attribute.KeyValue) {
	s := trace.SpanFromContext(ctx)
	if !s.IsRecording() {
		return
	}
	attrs = append(attrs, attribute.String("redlock.key", printable(e.Key)))
	if e.Err != nil {
		attrs = append(attrs, attribute.String("error", printable(e.Err.Error())))
	}
	s.AddEvent(name, trace.WithAttributes(attrs...))
}

// printable returns s as valid UTF-8. For one invalid string, an OTLP exporter drops its whole batch,
// with the application's spans. Quoting keeps binary keys apart, which replacing bytes would not.
func printable(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return strconv.Quote(s)
}
