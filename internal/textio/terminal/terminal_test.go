package terminal

import (
	"encoding/json"
	"strings"
	"testing"
)

var safeTexts = map[string]string{
	"want:\n\t- µs\n\t+ ms\n":       "want:\n\t- µs\n\t+ ms\n",
	"a\x1b[35mb\r\n":                `a\x1b[35mb\r` + "\n",
	"\x7f\u009b\u202e\u2028\xff":    `\u007f\u009b\u202e\u2028\xff`,
	"::notice::a\n \t::error::b":    `\::notice::a` + "\n \t" + `\::error::b`,
	"\u00a0::notice::a":             "\u00a0" + `\::notice::a`,
	"::1 and a::b":                  "::1 and a::b",
	"a ###[error]b ##vso[c] ## [d]": `a ##\u0023[error]b #\u0023vso[c] ## [d]`,
}

func TestText(t *testing.T) {
	for text, want := range safeTexts {
		if got := Text(text); got != want || Text(got) != got {
			t.Errorf("%q becomes %q and then %q, want %q", text, got, Text(got), want)
		}
	}
	if got := Line("a\n\tb\x00"); got != `a\n\tb\x00` {
		t.Errorf("got the line %q", got)
	}
}

func TestWriterJoinsWhatIsSplit(t *testing.T) {
	for text, want := range safeTexts {
		var got strings.Builder
		w := NewWriter(&got)
		for _, c := range []byte(text) {
			w.Write([]byte{c})
		}
		if err := w.Flush(); err != nil || got.String() != want {
			t.Errorf("%q becomes %q (%v), want %q", text, got.String(), err, want)
		}
	}
}

func TestJSONKeepsItsValue(t *testing.T) {
	const value = "\x1b\r\n::notice::\x7f\u009b\u202e\\##[a]"
	text, _ := json.Marshal(value)
	var got string
	if err := json.Unmarshal([]byte(Text(string(text))), &got); err != nil || got != value {
		t.Errorf("got %q, %v", got, err)
	}
}
