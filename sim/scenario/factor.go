package scenario

import (
	"fmt"
	"strconv"
	"strings"

	"driftlock/internal/textio/input" // Not simulated: it only parses text.
)

// FactorPPB reads a drift factor such as "0.01", and returns it in parts per billion, rounded up. The factor may have
// an exponent, as fmt.Sprint writes a small float: "2e-06".
func FactorPPB(s string) (int64, error) {
	const digits = "0123456789"
	whole, part, _ := strings.Cut(input.WithoutExponent(s), ".")
	ppb, err := strconv.ParseInt((part + "000000000")[:9], 10, 64)
	if len(part) > 9 && strings.Trim(part[9:], "0") != "" {
		ppb++
	}
	beginsWithZero := whole != "" && strings.Trim(whole, "0") == ""
	isDecimal := err == nil && strings.Trim(part, digits) == ""
	if !beginsWithZero || !isDecimal || ppb >= 1e9 { // rounding up may have made it 1
		return 0, fmt.Errorf(`%.40q: must be from 0 to below 1, as a decimal number such as "0.01"`, s)
	}
	return ppb, nil
}
