package recorded

import (
	"strings"
	"testing"
)

func TestRewrittenExcerptKeepsItsLastLines(t *testing.T) {
	const shown = "With: c1\nLine: a.go:7\nCause: the SET from\n  a.go:7\n"
	moved := strings.ReplaceAll(shown, ":7", ":9")
	if got := corresponding(shown, "failed\n"+moved+"Calls: a.go:9\n"); got != moved {
		t.Errorf("got\n%swant\n%s", got, moved)
	}
}
