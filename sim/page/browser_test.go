package page

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/internal/testkit/webtest"
)

func TestInBrowser(t *testing.T) {
	t.Parallel()
	webtest.Run(t, func() http.Handler {
		files, err := filepath.Glob("../../internal/catalog/*.json")
		if err != nil {
			t.Fatal(err)
		}
		pages := webtest.Pages{"/others": "/long"}
		pages["/long"], _ = longPage(t)
		for i, file := range files {
			name := strings.TrimSuffix(filepath.Base(file), ".json")
			var b strings.Builder
			if err := write(t, &b, name, Options{}, nil); err != nil {
				t.Fatal(err)
			}
			pages["/"+name] = b.String()
			if i%6 == 0 { // a sample: each takes a quarter of a second
				pages["/others"] += " /" + name
			}
		}
		return pages
	}, "testdata/run.test.js")
}
