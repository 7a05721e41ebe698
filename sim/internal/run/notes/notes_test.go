package notes

import (
	"reflect"
	"testing"
	"time"
)

func TestResetKeepsOnlyTheInput(t *testing.T) {
	for _, spares := range []bool{false, true} {
		n := Notes{SparesTest: spares, WouldFailTest: true, LateTTLs: [2]time.Duration{1, 1}}
		if n.Reset(); !reflect.DeepEqual(n, Notes{SparesTest: spares}) {
			t.Errorf("got %+v, want nothing but SparesTest: %v", n, spares)
		}
	}
}
