package timeline

import (
	"strings"
	"testing"

	"driftlock/sim/internal/history"
)

func TestExcerptKeepsTheWrongValue(t *testing.T) {
	value := strings.Repeat("field ", 30) + "487438204327" + strings.Repeat(" field", 30)
	read := &Request{Call: &history.Call{Text: "SELECT", Reply: value}, Rank: 1}
	c := Timeline{Requests: []*Request{read}, clueWords: []string{"487438204327", "field"}}
	if got := c.Excerpt("SET product " + value); !strings.Contains(got, "487438204327") || len(got) > 150 {
		t.Errorf("the excerpt is %s", got)
	}
}
