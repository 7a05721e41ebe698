package driftfactor

import (
	"slices"
	"testing"

	"driftlock/clock"
)

func TestNumberHasTheUnitOfItsAxis(t *testing.T) {
	for _, c := range []struct {
		from, to      string
		before, after clock.Duration
		want          string
	}{
		{"20ms", "80ms", -19, 41, "39ms"},
		{"500us", "1m", 1, -2, "20s"},
		{"10s", "10.05s", 1, -2, "10.0166s"},
		{"0s", "2s", 0, -5, "0s"},
		{"200ppm", "1%", 1, -9, "1180ppm"},
		{"200ppm", "1%", 9, -1, "0.902%"},
		{"0", "1%", 1, -3, "0.25%"},
		{"+100ppm", "+300ppm", 1, -1, "200ppm"},
		{"0.001", "0.02", -1, 2, "0.0074"},
		{"79ms", "200ms", -2, 1208, "80ms"},
		{"2", "3", 1, -1, "2.5"},
		{"linear", "exponential", 1, -1, ""},
		{"1s", "Inf", 1, -1, ""},
	} {
		zeros := Zeros([]Sample{{c.from, 0, &c.before}, {c.to, 1, &c.after}})
		if len(zeros) != 1 || zeros[0].Text != c.want {
			t.Errorf("from %s to %s: got %+v, want %q", c.from, c.to, zeros, c.want)
		}
	}
}

func TestEachChangeOfSign(t *testing.T) {
	plus, minus := new(clock.Duration(1)), new(clock.Duration(-1))
	samples := []Sample{{"0", 0, nil}, {"1", 1, plus}, {"2", 2, nil}, {"3", 3, minus}, {"4", 4, minus}, {"5", 5, plus}}
	var got []float64
	for _, zero := range Zeros(samples) {
		got = append(got, zero.Number)
	}
	if want := []float64{2, 4.5}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
