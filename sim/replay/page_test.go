package replay

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"driftlock/internal/testkit/webtest"
)

// TestPageShowsWhatAtPrints selects lines in the page of each featured scenario. It runs the command that the page offers for
// each, and compares the output with the page's panel.
func TestPageShowsWhatAtPrints(t *testing.T) {
	t.Parallel()
	webtest.Run(t, func() http.Handler {
		dir := t.TempDir()
		var names []string
		for _, h := range highlights {
			names = append(names, h.name)
			if status, _, errs := replay("run " + h.name + " --html " + dir + "/" + h.name + ".html"); status > 1 {
				t.Fatal(errs)
			}
		}
		mux := http.NewServeMux()
		mux.Handle("/", http.FileServer(http.Dir(dir)))
		mux.Handle("/names", webtest.Pages{"/names": strings.Join(names, " ")})
		mux.HandleFunc("/output", func(w http.ResponseWriter, r *http.Request) {
			_, arguments, _ := strings.Cut(r.FormValue("of"), " run ")
			_, out, errs := replay("run " + arguments)
			io.WriteString(w, out+errs)
		})
		return mux
	}, "testdata/page.test.js")
}

func TestChartHasNoRowForKeysThatDoNotExist(t *testing.T) {
	const row = "others can't get it"
	expect(t, "run slow-clock", 1, row)
	if out := expect(t, "run doc-local-mutex", 1, `c1 trusts "k"`); strings.Contains(out, row) {
		t.Errorf("no server has a key, but the chart has that row:\n%s", out)
	}
}
