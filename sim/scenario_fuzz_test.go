package sim

import (
	"driftlock/sim/scenario"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// FuzzParse: for any text, Parse returns either a scenario that can be run and reads back from
// its own text, or a short error that names the file.
func FuzzParse(f *testing.F) {
	for seed := range uint64(4) {
		f.Add(Generate(DriftWide(), seed).AppendJSON(nil))
	}
	files, err := filepath.Glob("internal/generate/catalog/*.json")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		sc, err := scenario.Parse("x.json", text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "x.json: ") || len(err.Error()) > 20_000 {
				t.Fatalf("the error is too long, or does not name the file: %.1000s", err)
			}
			return
		}
		if err := sc.Check(); err != nil {
			t.Fatalf("Parse accepts a scenario that can't be run: %v", err)
		}
		again, err := scenario.Parse("again.json", sc.AppendJSON(nil))
		if err != nil {
			t.Fatalf("the scenario does not read back: %v\n%s", err, sc.AppendJSON(nil))
		}
		if string(again.AppendJSON(nil)) != string(sc.AppendJSON(nil)) || !same(again, sc) {
			t.Fatalf("the scenario reads back as another one:\n%+v\n%+v", sc, again)
		}
	})
}

// same reports whether two scenarios are equal. Empty lists equal missing ones.
func same(a, b Scenario) bool {
	for _, sc := range []*Scenario{&a, &b} {
		if len(sc.Faults) == 0 {
			sc.Faults = nil
		}
		if len(sc.Network.Paths) == 0 {
			sc.Network.Paths = nil
		}
		if len(sc.Network.Cuts) == 0 {
			sc.Network.Cuts = nil
		}
		if len(sc.Network.Rules) == 0 {
			sc.Network.Rules = nil
		}
		clients := append([]scenario.Client(nil), sc.Clients...)
		for i := range clients {
			if len(clients[i].Steps) == 0 {
				clients[i].Steps = nil
			}
		}
		sc.Clients = clients
		if sc.Expect != nil && len(sc.Expect.Breaks) == 0 {
			e := *sc.Expect
			e.Breaks = nil
			sc.Expect = &e
		}
	}
	return reflect.DeepEqual(a, b)
}
