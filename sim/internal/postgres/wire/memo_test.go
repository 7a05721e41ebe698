package wire

import (
	"strings"
	"testing"
)

func BenchmarkTidy(b *testing.B) {
	sql := "-- name: Fetch\n" + strings.Repeat("SELECT id, 'x' /* why */ FROM job WHERE queue = $1 AND n < 25\n", 10)
	b.Run("anew", func(b *testing.B) {
		for b.Loop() {
			findShape(findOneLine(sql))
		}
	})
	b.Run("remembered", func(b *testing.B) {
		for b.Loop() {
			shape(oneLine(sql))
		}
	})
}
