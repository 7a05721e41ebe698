package spell

import "testing"

func TestHint(t *testing.T) {
	t.Parallel()
	known := []string{"drift", "drift-wide", "canary", "b", "exit-status", "exact-one", "exact-two", "ttl"}
	for word, want := range map[string]string{
		"drfit":      ` (did you mean "drift"?)`,
		"Drift-wid":  ` (did you mean "drift-wide"?)`,
		"exit":       ` (did you mean "exit-status"?)`,
		"exact":      "", // two words begin with it
		"canaries":   ` (did you mean "canary"?)`,
		"zookeeper":  "",
		"rtt":        "", // two of three letters differ
		"x":          "",
		"":           "",
		"a":          "", // one letter is too little
		"drift-wide": ` (did you mean "drift-wide"?)`,
	} {
		if got := Hint(word, known); got != want {
			t.Errorf("Hint(%q) = %q, want %q", word, got, want)
		}
	}
}
