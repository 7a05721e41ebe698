package textfile

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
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

func inUTF16(order binary.ByteOrder, s string) string {
	b, _ := binary.Append(nil, order, utf16.Encode([]rune(s)))
	return string(b)
}

func TestJSON(t *testing.T) {
	compact := func(s string) (string, error) {
		text, err := JSON([]byte(s))
		if err == nil {
			text, err = json.Marshal(json.RawMessage(text))
		}
		return string(text), err
	}
	const plain = `["ü🔒","//",",]","\"/*#\\"]`
	deepest := strings.Repeat("[", maxDepth) + `"["` + strings.Repeat("]", maxDepth)
	little := inUTF16(binary.LittleEndian, "\ufeff"+plain)
	table(t, compact, map[string]string{
		deepest: deepest, plain: plain, "\ufeff" + plain: plain, little: plain,
		inUTF16(binary.BigEndian, "\ufeff"+plain):    plain,
		"// \"\n{\"a\": [1, /* ] */ ], // x\r\n} //": `{"a":[1]}`,
	}, map[string]string{
		"": "empty", "// only": "empty", "[1,,]": "invalid", "[1/**/2]": "invalid",
		"[\n/*/": "invalid", little + "x": "invalid", little + "\x00\xd8": "invalid",
		strings.Repeat(" ", MaxSize+1): "8 MiB", `{"a":` + deepest + "}": "the limit is 10000 levels",
	})
}

// endless counts the bytes that are read from it.
type endless int

func (e *endless) Read(p []byte) (int, error) {
	*e += endless(len(p))
	return len(p), nil
}

func TestReadAllStops(t *testing.T) {
	var read endless
	if _, err := ReadAll(&read); !errors.Is(err, ErrTooLarge) || read != MaxSize+1 {
		t.Errorf("after %d bytes: %v", read, err)
	}
}
