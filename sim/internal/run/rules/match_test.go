package rules

import "testing"

func TestMatch(t *testing.T) {
	for _, c := range []struct {
		pattern, key string
		want         bool
	}{
		{"lock", "lock", true}, {"lock", "lock:1", false}, {"lock:*", "lock:a/b", true}, {"lock:*", "a:lock:", false},
		{"*:lock", "a:lock:lock", true}, {"a*a", "a", false}, {"a*b*c", "acbc", true}, {"[a]?", "[a]?", true},
	} {
		if got := Match(c.pattern, c.key); got != c.want {
			t.Errorf("Match(%q, %q) = %v", c.pattern, c.key, got)
		}
	}
}
