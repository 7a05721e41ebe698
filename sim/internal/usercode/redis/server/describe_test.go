package server

import (
	"strings"
	"testing"
)

func TestCallHasItsLongValueAndABriefText(t *testing.T) {
	long := strings.Repeat("v", longestInEvent+1)
	call := commands["set"].call([]string{"set", "k", long})
	if call.Text != "SET k "+long || call.Trip.Brief != "SET k "+long[:longestInEvent]+"…" {
		t.Errorf("the text is %q, and in brief %q", call.Text, call.Trip.Brief)
	}
}
