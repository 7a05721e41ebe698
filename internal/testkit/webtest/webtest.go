// Package webtest tests pages in Chromium.
package webtest

import (
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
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
	run(t, script, func(harnessPage string) []string {
		mux := http.NewServeMux()
		mux.Handle("/", site())
		mux.Handle("/test", Pages{"/test": harnessPage})
		mux.HandleFunc("/test.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, script) })
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		return []string{server.URL + "/test"}
	})
}

// RunFiles is Run for pages that write puts into a folder. The browser opens them from there, without a web server.
func RunFiles(t *testing.T, write func(dir string), script string) {
	t.Helper()
	run(t, script, func(harnessPage string) []string {
		dir := t.TempDir()
		write(dir)
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string][]byte{"test.html": []byte(harnessPage), "test.js": text} {
			if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		address := url.URL{Scheme: "file", Path: filepath.ToSlash(filepath.Join(dir, "test.html"))}
		return []string{"--allow-file-access-from-files", address.String()} // the flag lets the harness look into its frames
	})
}

// run waits for the result of a script. Publish makes the harness available, and returns the browser's arguments that open it.
func run(t *testing.T, script string, publish func(harnessPage string) []string) {
	t.Helper()
	testkit.Long(t)
	chromium, err := exec.LookPath("chromium")
	if err != nil {
		testservers.Need(t, "chromium", fmt.Errorf("chromium is %w", testservers.ErrMissing))
	}
	result := make(chan string, 1)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /result", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // a part of it is not "ok"
		result <- string(text)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	const harnessPage = `<!doctype html><meta charset="utf-8"><body data-result="%s/result"><script type="module">%s</script>`
	browse(t, chromium, publish(fmt.Sprintf(harnessPage, server.URL, harness)))
	select {
	case text := <-result:
		if text != "ok" {
			t.Errorf("%s:\n%s", script, text)
		}
	case <-time.After(4 * time.Minute):
		t.Errorf("%s: no result from the browser", script)
	}
}

// browse runs the browser until the end of the test. The last of its arguments is the address to open.
func browse(t *testing.T, chromium string, arguments []string) {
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
	browser := exec.Command(chromium, append(args, arguments...)...)
	if err := testkit.StartChild(browser); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		browser.Process.Kill()
		browser.Wait()
	})
}
