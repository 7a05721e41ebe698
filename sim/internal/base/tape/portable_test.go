package tape

import (
	"reflect"
	"sync"
	"testing"
	"time"
)

func TestPortable(t *testing.T) {
	type link struct {
		n    int
		next *link
	}
	type client struct {
		port int
		mu   *sync.Mutex
	}
	type skipped struct{ n int }
	ring := &link{n: 1}
	ring.next = ring
	for want, value := range map[string]any{
		"link{n: 1, next: link{n: 2}}": &link{1, &link{n: 2}},
		"link{n: 1, next: #0}":         ring,
		`["a": 1s, "b": 2s]`:           map[string]*time.Duration{"b": new(2 * time.Second), "a": new(time.Second)},
		"1970-01-01T00:00:05Z":         time.Unix(5, 0).In(time.FixedZone("", 3600)),
		"[?, ?, ?, ?, ?, ?, nil]":      []any{time.Now(), time.Local, TestPortable, make(chan int), &client{port: 1, mu: nil}, &skipped{1}, nil},
	} {
		if got := Portable(value, reflect.TypeFor[skipped]()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
