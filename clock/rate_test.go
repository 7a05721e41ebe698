package clock

import (
	"math"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestParseRate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in   string
		want Rate
		text string // "": as in
	}{
		{"1", Rate{}, ""},
		{"200/199", Ratio(200, 199), ""},
		{"400/398", Ratio(200, 199), "200/199"},
		{"7/7", Rate{}, "1"},
		{"0.9998", (-200 * PPM).Rate(), "-200ppm"},
		{"1.50", Ratio(3, 2), "3/2"},
		{"+200ppm", (200 * PPM).Rate(), ""},
		{"-5ppb", (-5 * PPB).Rate(), ""},
		{"+0.5ppm", (500 * PPB).Rate(), "+500ppb"},
		{"+3000ppb", (3 * PPM).Rate(), "+3ppm"},
		{"+0ppm", Rate{}, "1"},
		{"-0ppb", Rate{}, "1"},
		{"+1/12", Ratio(13, 12), "13/12"},
		{"-1/12", Ratio(11, 12), "11/12"},
		{"+1/3ppm", Ratio(3_000_001, 3_000_000), "3000001/3000000"},
		{"+2%", (2 * Percent).Rate(), "+20000ppm"},
		{"+5 PPM", (5 * PPM).Rate(), "+5ppm"},
		{"-8,33 %", (-83300 * PPM).Rate(), "-83300ppm"},
		{"+1_000ppm", (1000 * PPM).Rate(), "+1000ppm"},
		{"2", Ratio(2, 1), ""},
		{"-999999ppm", Ratio(1, 1_000_000), "1/1000000"},
		{"+83333ppm", Ratio(1_083_333, 1_000_000), ""},
		{"+100000ppm", Ratio(11, 10), "11/10"},
		{"9223372036854775807/9223372036854775806", Ratio(math.MaxInt64, math.MaxInt64-1), ""},
		{"0.000000000000000001", Ratio(1, 1e18), "1/1000000000000000000"},
	} {
		got, err := ParseRate(c.in)
		if err != nil || got != c.want {
			t.Errorf("%s: got %v, %v, want %v", c.in, got, err, c.want)
			continue
		}
		if c.text == "" {
			c.text = c.in
		}
		if got.String() != c.text {
			t.Errorf("%s: written %q, want %q", c.in, got, c.text)
		}
	}
}

func TestParseRateRefuses(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"":                          "is no rate",
		"fast":                      "is no rate",
		"--1":                       "is no rate",
		"+5 ppt":                    "is no rate",
		"NaN":                       "is no rate",
		"1/0":                       "is no rate",
		strings.Repeat("1", 1000):   "is no rate",
		"0":                         "not above 0",
		"-1":                        "not above 0",
		"-1000000ppm":               "not above 0",
		"200ppm":                    "write +200ppm or -200ppm",
		"9223372036854775808":       "too many digits",
		"+1/9223372036854775807ppb": "too many digits",
	} {
		if _, err := ParseRate(in); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 200 {
			t.Errorf("%.40q: error %v, want one with %q", in, err, want)
		}
	}
}

// rates draws rates, mostly those near 1 and the largest and smallest ones.
func rates() *rapid.Generator[Rate] {
	positive := rapid.Int64Range(1, math.MaxInt64)
	small := rapid.Int64Range(1, 1000)
	return rapid.Custom(func(t *rapid.T) Rate {
		switch rapid.IntRange(0, 3).Draw(t, "kind") {
		case 0:
			return Drift(rapid.Int64Range(-999_999_999, 2_000_000_000).Draw(t, "ppb")).Rate()
		case 1:
			return Ratio(small.Draw(t, "num"), small.Draw(t, "den"))
		case 2:
			return Ratio(positive.Draw(t, "num"), positive.Draw(t, "den"))
		}
		return (Drift(rapid.Int64Range(-999_999, 999_999).Draw(t, "ppm")) * PPM).Rate()
	})
}

// exactly returns a*num/den, rounded up or down and kept within int64.
func exactly(a, num, den int64, up bool) int64 {
	x := new(big.Int).Mul(big.NewInt(a), big.NewInt(num))
	q, rest := new(big.Int).DivMod(x, big.NewInt(den), new(big.Int))
	if up && rest.Sign() != 0 {
		q.Add(q, big.NewInt(1))
	}
	switch {
	case q.Cmp(big.NewInt(math.MaxInt64)) > 0:
		return math.MaxInt64
	case q.Cmp(big.NewInt(math.MinInt64)) < 0:
		return math.MinInt64
	}
	return q.Int64()
}

func TestRateIsExact(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r, x := rates().Draw(t, "rate"), rapid.Int64().Draw(t, "ns")
		num, den := r.Fraction()
		if got, want := r.Elapsed(x), exactly(x, num, den, false); got != want {
			t.Errorf("Elapsed: %d, want %d", got, want)
		}
		if got, want := r.Reached(x), exactly(x, den, num, true); got != want {
			t.Errorf("Reached: %d, want %d", got, want)
		}
	})
}
