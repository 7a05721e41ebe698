package input

import (
	"math"
	"strings"
	"testing"
	"time"
)

// table checks the values of good texts, and the errors of bad ones.
func table[T comparable](t *testing.T, parse func(string) (T, error), good map[string]T, bad map[string]string) {
	t.Helper()
	for text, want := range good {
		if got, err := parse(text); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for text, want := range bad {
		if got, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestDuration(t *testing.T) {
	const s = time.Second
	table(t, Duration, map[string]time.Duration{
		"0": 0, "10s": 10 * s, " 10 s ": 10 * s, "10S": 10 * s, "10\u00a0sec": 10 * s, "5min": 300 * s,
		"1 Hour 30 min": 5400 * s, "1.5d": 36 * time.Hour, "\u22121,5 s": -3 * s / 2, "0,250s": s / 4, "3 µs": 3000,
	}, map[string]string{
		"": "invalid", "-": "invalid", "-+1 s": "invalid", "1s-": "invalid", "30": "missing unit",
		"1 000ms": "missing unit", "1m30": "missing unit", "1.2.3s": "missing unit",
		"50ms,200ms": "list", "100ms,1s": "list", "10s, 30s": "list", "10s 30s": "list", "1,2,3s": "list",
		"1s;2s": "list", "1 month": `unit "month"`,
		"1,500ms": "ambiguous", "200000d": "out of range", strings.Repeat("1", 500) + "s": "invalid",
	})
}

func TestFactor(t *testing.T) {
	table(t, Factor, map[string]string{
		"0": "0", "1%": "0.01", "1 %": "0.01", ".01": "0.01", "0,010": "0.01", "1E-2": "0.01", "10%": "0.1",
		"200 PPM": "0.0002", "1/12": "0.083333334", "1e-20": "0.000000001", "010/100": "0.1",
	}, map[string]string{
		"": "must be", "1": "must be", "100%": "must be", "-1%": "must be", "0.9999999999": "must be",
		"NaN": "must be", "1/0": "must be", "1e-999999": "must be", "1,000ppm": "ambiguous",
		"0.01,0.02": "list", "1%,2%": "list", "0,0.5": "list",
	})
}

func TestDrift(t *testing.T) {
	table(t, Drift, map[string]int64{"200ppm": 2e5, "±5 %": 5e7, "+/-1%": 1e7, "0.05": 5e7,
		"-1%": 1e7, "-12.345ppm": 12_345, "12.345 ppm slow": 12_345},
		map[string]string{"200": "200ppm", "-0.012": "200ppm", "--1%": "must be"})
	table(t, Share, map[string]int64{"1%": 1e7}, map[string]string{"-1%": "must be"})
}

func TestCount(t *testing.T) {
	table(t, Count, map[string]uint64{
		"0": 0, "010": 10, "10k": 1e4, "10 K": 1e4, "1.5M": 15e5, "1e4": 1e4, "10,000": 1e4, "1_000_000": 1e6,
		"1,500": 1500, "3.0": 3, "18446744073709551615": math.MaxUint64,
	}, map[string]string{
		"": "whole", "-1": "whole", "1.5": "whole", "1,5": "whole", "1e20": "whole", "10.000": "ambiguous",
		"100,200": "may be a list", "1k,2k": "not a list",
	})
}
