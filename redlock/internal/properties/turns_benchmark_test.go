package properties

// These benchmarks measure simulated time, so their figures are the same on each machine. Iteration i runs the load of
// seed i: choose the number of loads with -benchtime 300x.

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// BenchmarkWaitForATurn reports the longest wait of a distant process in each load of 30 s.
func BenchmarkWaitForATurn(b *testing.B) {
	var waits []float64
	for b.Loop() {
		l := busyLoads(30 * time.Second).Example(len(waits))
		waits = append(waits, l.run(b, withTurns).distantWait.Seconds())
	}
	reportSpread(b, waits, "s")
}

// BenchmarkCostOfTurns reports the share of the jobs that the option costs in each load of 20 s.
func BenchmarkCostOfTurns(b *testing.B) {
	measure := func(name string, place func(*load)) {
		b.Run(name, func(b *testing.B) {
			var costs []float64
			for b.Loop() {
				l := busyLoads(20 * time.Second).Example(len(costs))
				place(&l)
				without, with := l.run(b, withoutTurns).jobs, l.run(b, withTurns).jobs
				costs = append(costs, 100*float64(without-with)/float64(without))
			}
			reportSpread(b, costs, "%")
		})
	}
	measure("all near", func(l *load) { clear(l.Distances) })
	measure("all distant", func(l *load) {
		l.Base = l.Distances[0]
		clear(l.Distances)
	})
	measure("some distant", func(*load) {})
	measure("many distant", func(l *load) {
		distances := rapid.SliceOfN(anyDistance, 3, 12)
		l.Distances = distances.Example(int(l.Seed % 1000))
	})
}

func reportSpread(b *testing.B, values []float64, unit string) {
	slices.Sort(values)
	b.ReportMetric(values[len(values)/2], unit+"-median")
	b.ReportMetric(values[len(values)*9/10], unit+"-p90")
	b.ReportMetric(values[len(values)-1], unit+"-max")
}
