package testservers

import (
	"errors"
	"testing"
)

func TestWhichServersHaveASettableClock(t *testing.T) {
	for version, want := range map[string]error{
		"Redis server v=6.2.14":  ErrMissing,
		"Redis server v=7.0.15":  nil,
		"Redis server v=10.0.0":  nil,
		"Valkey server v=9.0.3":  nil,
		"Valkey server v=9.1.0":  ErrMissing,
		"Valkey server v=10.0.0": ErrMissing,
	} {
		if err := checkClockVersion(version); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", version, err, want)
		}
	}
}
