package judge

import "testing"

func TestAcceptTellsFoldersApart(t *testing.T) {
	const cause = "c1's SET at orders/store.go:12 from main.go:7 arrived 2s late"
	for part, want := range map[string]bool{
		"SET at orders/store.go:12":      true,
		"SET at store.go:12 arrived":     true,
		"SET at shop/orders/store.go:12": true,
		"from cmd/main.go:7":             true,
		"SET at billing/store.go:12":     false,
		"billing/store.go":               false,
		"SET at orders/store.go:13":      false,
	} {
		if got := isQuoteOf(part, cause); got != want {
			t.Errorf("%q is accepted: %v", part, got)
		}
	}
}
