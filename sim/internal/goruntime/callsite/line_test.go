package callsite

import (
	"strings"
	"testing"
)

func TestCallers(t *testing.T) {
	for files, want := range map[string]string{
		"query.go":                              "",
		"query.go app_test.go":                  "",
		"query.go entries.go main.go":           " from entries.go:2",
		"query.go query.go query.go entries.go": " from query.go:2 from entries.go:4",
		"fake_test.go query.go entries.go":      " from entries.go:3",
		"app_test.go app_test.go":               " from app_test.go:2",
	} {
		var frames []Frame
		for i, file := range strings.Fields(files) {
			frames = append(frames, Frame{Function: "main.f", File: "/app/" + file, Line: i + 1})
		}
		if got := Callers(frames); got != want {
			t.Errorf("%s: got %q, want %q", files, got, want)
		}
	}
}
