// Package webtest tests pages in Chromium.
package webtest

import (
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
)

//go:embed harness.js
var harness string

// Pages serves texts by their path.
type Pages map[string]string

func (p Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) { io.WriteString(w, p[r.URL.Path]) }

// Run serves a site, and calls the default export of a script file with the function open of harness.js. The
// test fails with each check that does. A browser takes seconds, so it runs only with DRIFTLOCK_LONG=1.
func Run(t *testing.T, site func() http.Handler, script string) {
	t.Helper()
	testkit.Long(t)
	chromium, err := exec.LookPath("chromium")
	if err != nil {
		testservers.Need(t, "chromium", fmt.Errorf("chromium is %w", testservers.ErrMissing))
	}
	result := make(chan string, 1)
	mux := http.NewServeMux()
	mux.Handle("/", site())
	mux.Handle("/test", Pages{"/test": `<!doctype html><body><script type="module">` + harness + "</script>"})
	mux.HandleFunc("/test.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, script) })
	mux.HandleFunc("POST /result", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // a part of it is not "ok"
		result <- string(text)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	browse(t, chromium, server.URL+"/test")
	select {
	case text := <-result:
		if text != "ok" {
			t.Errorf("%s:\n%s", script, text)
		}
	case <-time.After(4 * time.Minute):
		t.Errorf("%s: no result from the browser", script)
	}
}

// browse keeps an address open until the end of the test.
func browse(t *testing.T, chromium, url string) {
	t.Helper()
	profile, err := os.MkdirTemp("", "driftlock-chromium-") // t.TempDir fails if a subprocess still writes there
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(profile) })
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--remote-debugging-port=0", "--user-data-dir=" + profile,
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // it does not start as root otherwise
	}
	browser := exec.Command(chromium, append(args, url)...)
	if err := testkit.StartChild(browser); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		browser.Process.Kill()
		browser.Wait()
	})
}
