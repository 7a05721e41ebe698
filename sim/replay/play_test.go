package replay

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"driftlock/internal/testkit/webtest"
	"driftlock/sim"
	"driftlock/sim/replay/internal/playground"
	"driftlock/sim/scenario"
)

func TestPlayNeedsNoSource(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "")
	for body, want := range map[string]string{
		string(catalogue()["slow-clock"]): "both held the lock",
		`{"nodez": []}`:                   "nodez",
		strings.Repeat(" ", 1<<20):        "up to 256 KiB",
	} {
		answer := httptest.NewRecorder()
		playHandler("").ServeHTTP(answer, httptest.NewRequest("POST", "/call/run", strings.NewReader(body)))
		if !strings.Contains(answer.Body.String(), want) {
			t.Errorf("the answer lacks %q: %.200s", want, answer.Body)
		}
	}
	if err := writeSite("site", ""); err == nil || !strings.Contains(err.Error(), "run it in Driftlock's repository") {
		t.Errorf("--out does not name the step that it needs: %v", err)
	}
}

// TestPlay moves each control in a browser, on the served page and on the static site. Every scenario of the
// catalogue must have the same hash in WebAssembly as here.
func TestPlay(t *testing.T) {
	t.Parallel()
	webtest.Run(t, func() http.Handler {
		first, err := playground.FirstPage()
		if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir() + "/new/folder"
		for range 2 { // the second replaces the first
			if err := writeSite(dir, first); err != nil {
				t.Fatal(err)
			}
		}
		mux := http.NewServeMux()
		mux.Handle("/", playHandler(first))
		mux.Handle("/site/", http.StripPrefix("/site", http.FileServer(http.Dir(dir))))
		mux.Handle("/hashes", webtest.Pages{"/hashes": catalogueHashes(t)})
		return mux
	}, "testdata/play.test.js")
}

func catalogueHashes(t *testing.T) string {
	hashes := map[string]string{}
	for name, file := range catalogue() {
		sc, err := scenario.Parse(name, file)
		if err != nil {
			t.Fatal(err)
		}
		h, err := sim.Run(sc)
		if err != nil {
			t.Fatal(err)
		}
		hashes[name] = h.Hash().String()
	}
	text, err := json.Marshal(hashes)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
