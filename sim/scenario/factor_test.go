package scenario

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestFactorWithExponent(t *testing.T) {
	for factor, want := range map[string]int64{
		fmt.Sprint(0.000002):                    2000,
		fmt.Sprint(0.0000123456):                12346,
		fmt.Sprint(math.SmallestNonzeroFloat64): 1,
		"1E-2":                                  10_000_000,
		"0.05e+1":                               500_000_000,
		"0e0":                                   0,
	} {
		if got, err := FactorPPB(factor); got != want || err != nil {
			t.Errorf("FactorPPB(%q) = %d, %v; want %d", factor, got, err, want)
		}
	}
	for _, factor := range []string{"1e0", "1e+21", "-2e-06", "2e", "e-6", "1e-2%", "9.9999999999e-1", "1e-999999"} {
		if _, err := FactorPPB(factor); err == nil || !strings.Contains(err.Error(), factor) {
			t.Errorf("FactorPPB(%q) has the error %v, want one that quotes the factor", factor, err)
		}
	}
}
