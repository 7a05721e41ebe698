package otel_test

import (
	"fmt"
	"slices"
	"testing"
	"unicode/utf8"

	"driftlock/redlock"
	"driftlock/redlock/otel"

	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

// OTLP refuses a whole batch for one string that is not UTF-8.
func TestBinaryKeysAndErrors(t *testing.T) {
	t.Parallel()
	exporter := tracetest.NewInMemoryExporter()
	tracers := trace.NewTracerProvider(trace.WithSyncer(exporter))
	observer, err := otel.New(otel.WithTracerProvider(tracers))
	if err != nil {
		t.Fatal(err)
	}
	ctx, caller := tracers.Tracer("test").Start(t.Context(), "caller")
	failure := fmt.Errorf("\xff: %w", redlock.ErrOverloaded)
	for _, kind := range []redlock.Kind{redlock.Refused, redlock.Released, redlock.Lost, redlock.NodeFailed} {
		observer.Observe(ctx, redlock.Event{Kind: kind, Key: "k\xff\xfe", Err: failure})
	}
	caller.End()

	var texts []string
	for _, span := range exporter.GetSpans() {
		texts = append(texts, span.Status.Description)
		attributes := span.Attributes
		for _, event := range span.Events {
			attributes = append(attributes, event.Attributes...)
		}
		for _, a := range attributes {
			texts = append(texts, a.Value.AsString())
		}
	}
	invalid := slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) })
	if invalid || !slices.Contains(texts, `"k\xff\xfe"`) || !slices.Contains(texts, "overloaded") {
		t.Errorf("recorded %q", texts)
	}
}
