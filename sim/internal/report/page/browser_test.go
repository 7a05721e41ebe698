package page

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit/webtest"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

func TestInBrowser(t *testing.T) {
	t.Parallel()
	webtest.Run(t, func() http.Handler {
		files, err := filepath.Glob("../../generate/catalog/*.json")
		if err != nil {
			t.Fatal(err)
		}
		pages := webtest.Pages{"/others": "/long"}
		pages["/long"], _ = longPage(t)
		pages["/long-names"] = longNamesPage(t)
		pages["/no-lock"], _ = render(t, scenario.Plain(2, 1), world.Do(func(p *world.Process) {
			defer p.Critical("work")()
			p.Sleep(time.Second)
		}))
		pages["/lost-update"] = lostUpdatePage(t)
		const tenant = "tenant:0b836fa0-5f0e-4c1b-9d57-3e1c2a7b8f64:"
		pages["/keys"], _ = render(t, severalKeysScenario(tenant+"orders", tenant+"stock"))
		pages["/similar-keys"], _ = render(t, severalKeysScenario(tenant+"1:"+tenant, tenant+"2:"+tenant))
		for i, file := range files {
			name := strings.TrimSuffix(filepath.Base(file), ".json")
			var b strings.Builder
			if err := write(t, &b, name, Options{AtCommand: "replay --at ", SavedCommand: "replay run " + SavedFile}, nil); err != nil {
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

// longNamesPage returns a page whose clients have names that differ only at the end.
func longNamesPage(t *testing.T) string {
	t.Helper()
	sc := scenario.Plain(2, 1)
	sc.Clients[0].Name, sc.Clients[1].Name = "api-server-1", "api-server-2"
	text, _ := render(t, sc)
	return text
}

// lostUpdatePage returns a page with one key, and a violation that belongs to no key.
func lostUpdatePage(t *testing.T) string {
	t.Helper()
	sc, err := scenario.Load("../../generate/catalog/doc-pause-30s.json")
	if err != nil {
		t.Fatal(err)
	}
	h, err := runner.Run(sc)
	if err != nil {
		t.Fatal(err)
	}
	v := invariants.Check(h)
	v.Violations = []invariants.Violation{{Invariant: scenario.LostUpdate, At: v.Worst().At, Key: "balance"}}
	var b strings.Builder
	if err := HTML(&b, h, v, Options{}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
