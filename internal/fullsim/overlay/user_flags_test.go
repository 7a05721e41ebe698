package overlay

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/textio/cmdline"
)

func TestCoverageOfChangedPackagesIsRefused(t *testing.T) {
	for _, c := range []struct{ goflags, typed, want string }{
		{"", "-cover", "<nil>"},
		{"", "-coverpkg=./...,strings,example.com/net/...,net/url", "<nil>"},
		{"", "-coverpkg all", "Use -coverpkg=./..."},
		{"", "-coverpkg=std", "includes database/sql"},
		{"", "-coverpkg=./shop,database/sql,strings", "Use -coverpkg=./shop,strings"},
		{"", "-coverpkg=net/...", "includes net."},
		{"-coverpkg=all", "./...", "-coverpkg=all includes"},
		{"-coverpkg=all", "-coverpkg=./...", "<nil>"},
	} {
		b := Build{goflags: c.goflags, changed: []string{"database/sql", "net", "net/http"}}
		if got := fmt.Sprint(b.CheckCoverage(cmdline.ParseArguments(strings.Fields(c.typed)))); !strings.Contains(got, c.want) {
			t.Errorf("GOFLAGS=%s %s: got %s, want %s", c.goflags, c.typed, got, c.want)
		}
	}
}
