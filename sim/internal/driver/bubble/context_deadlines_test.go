package bubble

import (
	"fmt"
	"testing"
)

// BenchmarkReadTimeout shows what other tests that wait in t.Parallel add to a timeout at which no context ends.
func BenchmarkReadTimeout(b *testing.B) {
	for _, waiting := range []int{0, 300} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			done := b.Context().Done()
			for range waiting {
				go func() { <-done }()
			}
			var deadlines contextDeadlines
			for b.Loop() {
				deadlines.beforeTimePasses()
				deadlines.await()
			}
		})
	}
}
