package coverage

import (
	"reflect"
	"testing"
	"time"
)

func TestTypeDecidesHowAFieldIsAdded(t *testing.T) {
	type inner struct{ Seen map[string]bool }
	type state struct {
		inner
		Runs    int
		Longest time.Duration
		Error   string
		ByName  map[string]*RecoveryCheck
		Own     []string `join:"-"`
	}
	a := state{inner{map[string]bool{"x": true, "y": false}}, 2, time.Second, "b", map[string]*RecoveryCheck{"job": {State: GivenUp, Runs: 1}}, []string{"a"}}
	b := state{inner{map[string]bool{"x": false, "z": false}}, 3, time.Minute, "a", map[string]*RecoveryCheck{"job": {State: Required, Runs: 4}}, []string{"b"}}
	want := state{inner{map[string]bool{"x": true, "y": false, "z": false}}, 5, time.Minute, "b", map[string]*RecoveryCheck{"job": {State: GivenUp, Runs: 5}}, nil}
	for _, order := range [][]*state{{&a, &b}, {&b, &a}} { // the second sum is wrong if the first has shared memory with a
		var sum state
		for _, more := range order {
			addTo(&sum, more)
		}
		if !reflect.DeepEqual(sum, want) {
			t.Errorf("got %+v, want %+v", sum, want)
		}
	}
}
