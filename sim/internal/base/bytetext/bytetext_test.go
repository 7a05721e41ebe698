package bytetext

import (
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestAnyBytesSurvive(t *testing.T) {
	parts := rapid.SampledFrom([]string{"a", "é", "\uFFFD", "\xff", "\x80", "\xf4", "\x8f", "\xba", "\U0010FE80", "\U0010FE7F", "\x00"})
	rapid.Check(t, func(t *rapid.T) {
		s := strings.Join(rapid.SliceOf(parts).Draw(t, "parts"), "")
		if text := Encode(s); !utf8.ValidString(text) || Decode(text) != s {
			t.Fatalf("%q is written as %q, and read as %q", s, text, Decode(text))
		}
	})
	if text := "lock:é\uFFFD"; Encode(text) != text {
		t.Errorf("%q is written as %q", text, Encode(text))
	}
}
