package deepcopy_test

import (
	"errors"
	"io"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"driftlock/sim/internal/base/deepcopy"
)

type header struct{ Path []string }

type message struct {
	header
	List  []*int
	Bytes map[string][]byte
	Array [1][]int
	Any   any
	Err   error
	Addr  netip.Addr
	round int
}

func newMessage() *message {
	return &message{
		header: header{[]string{"c1"}}, List: []*int{new(1)}, Bytes: map[string][]byte{"k": {1}}, Array: [1][]int{{1}}, Any: []int{1},
		Err: io.EOF, Addr: netip.MustParseAddr("127.0.0.1"), round: 7,
	}
}

func TestCopyIsEqualAndSharesNothing(t *testing.T) {
	m := newMessage()
	got, err := deepcopy.Of(m)
	m.Path[0], *m.List[0], m.Bytes["k"][0], m.Array[0][0], m.Any.([]int)[0], m.round = "c2", 2, 2, 2, 2, 2
	if err != nil || !reflect.DeepEqual(got, newMessage()) {
		t.Errorf("got %+v, %v; want %+v", got, err, newMessage())
	}
	if !errors.Is(got.Err, io.EOF) || got.Addr != m.Addr {
		t.Errorf("the error %v or the address %v is no longer equal to its original", got.Err, got.Addr)
	}
}

func TestTimeLosesItsMonotonicReading(t *testing.T) {
	now := time.Now()
	if got, err := deepcopy.Of([]time.Time{now}); err != nil || got[0] != now.Round(0) {
		t.Errorf("got %v, %v; want %v", got, err, now.Round(0))
	}
}

func TestCyclesEnd(t *testing.T) {
	type ring struct{ Next *ring }
	r, list, table := new(ring), make([]any, 1), map[int]any{}
	r.Next, list[0], table[0] = r, list, table
	for _, original := range []any{r, list, table} {
		got, err := deepcopy.Of(original)
		if err != nil || !reflect.DeepEqual(got, original) || reflect.ValueOf(got).Pointer() == reflect.ValueOf(original).Pointer() {
			t.Errorf("a %T was not copied: %v", original, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	for want, value := range map[string]any{
		"it has a func(): no network":                 func() {},
		"its field Reply has a chan int: no network":  []struct{ Reply chan int }{{make(chan int)}},
		"its field log has a []int: the field is":     struct{ log []int }{[]int{1}},
		"its field seen has a map[int]int: the field": struct{ seen any }{map[int]int{}},
		"its field at has a time.Time: the field is":  &struct{ at time.Time }{time.Now()},
		"it has a chan bool":                          map[int]any{1: func() {}, 2: make(chan bool), 3: make(chan int)},
	} {
		if _, err := deepcopy.Of(value); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
