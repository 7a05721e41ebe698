package sqltext

import (
	"strings"
	"testing"
)

func BenchmarkRead(b *testing.B) {
	sql := "-- name: Fetch\n" + strings.Repeat("SELECT id, 'x' /* why */ FROM job WHERE queue = $1 AND n < 25\n", 10)
	r := NewReader(PostgreSQL, nil)
	b.Run("anew", func(b *testing.B) {
		for b.Loop() {
			r.read(sql)
		}
	})
	b.Run("remembered", func(b *testing.B) {
		for b.Loop() {
			r.Read(sql)
		}
	})
}
