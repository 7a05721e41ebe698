package scenario

import "testing"

func TestPlainIsValidAtEachSize(t *testing.T) {
	for n := 1; n <= MaxMachines; n++ {
		sc := Plain(n, n)
		if err := sc.Check(); err != nil {
			t.Fatalf("%d clients and servers: %v", n, err)
		}
	}
}
