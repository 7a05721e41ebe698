package release

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// importable are the folders of the modules that users import.
var importable = []string{".", "redlock/otel"}

// behindAlias are names that apidiff takes for changed because their type is an alias now. Callers compile as
// before, which testdata/programs/1258cc0/protocol checks for each.
var behindAlias = []string{"./sim/internal/service/bubble.In", "./sim/internal/service/bubble.Keys", "./sim/internal/service/bubble.Protocol", "./sim/simredis.New"}

func TestExportedNames(t *testing.T) {
	eachRelease(t, func(t *testing.T, released tree) {
		needRecent(t, released.commit()) // each release has kept the names of the one before
		for _, dir := range importable {
			for _, change := range apidiff.ModuleChanges(released.api(t, dir), current.api(t, dir)).Changes {
				name, how, _ := strings.Cut(change.Message, ": changed from ")
				if !change.Compatible && !slices.Contains(behindAlias, name) && !onlyMoved(how) {
					t.Error(change.Message)
				}
			}
		}
	})
}

var internalType = regexp.MustCompile(`driftlock/(\w+/)*internal(/\w+)*\.\w+`)

// onlyMoved reports whether "OLD to NEW" differ only in the packages or names of internal types, which no user can name.
func onlyMoved(change string) bool {
	old, today, _ := strings.Cut(internalType.ReplaceAllString(change, "internal"), " to ")
	return old != "" && old == today
}

func TestOnlyInternalTypesMayMove(t *testing.T) {
	const old = "func(int) *driftlock/internal/model/rules.Rules"
	for today, want := range map[string]bool{
		"func(int) *driftlock/sim/internal/rules.Rules":        true,
		"func(int) *driftlock/sim/internal/run/config.Config":  true,
		"func(int) driftlock/sim/internal/run/config.Config":   false,
		"func(bool) *driftlock/sim/internal/run/config.Config": false,
		"func(int) *driftlock/sim/rules.Rules":                 false,
	} {
		if got := onlyMoved(old + " to " + today); got != want {
			t.Errorf("%s: got %v, want %v", today, got, want)
		}
	}
}

// api loads the public packages of the module in dir.
func (tr tree) api(t *testing.T, dir string) *apidiff.Module {
	t.Helper()
	config := &packages.Config{Dir: filepath.Join(string(tr), dir), Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(config, "./...")
	check(t, err)
	if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("%s does not compile", config.Dir)
	}
	module := &apidiff.Module{Path: path.Join("driftlock", dir)}
	for _, p := range loaded {
		internal := slices.Contains(strings.Split(p.PkgPath, "/"), "internal")
		if !internal && p.Name != "main" {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module
}

// TestKeptPrograms compiles programs that were written against a release, with their tests. It sees what
// apidiff does not: a change behind an alias.
func TestKeptPrograms(t *testing.T) {
	const programs = "./testdata/programs/..."
	if succeed(t, ".", "go", "list", programs) == "" {
		t.Fatal("no programs are kept")
	}
	succeed(t, ".", "go", "vet", "-atomic", programs) // one analyzer, because only the type check matters
}

// TestTestFlags checks the flags that package simtest gives to a user's test binary.
func TestTestFlags(t *testing.T) {
	succeed(t, ".", "go", "test", "./testdata/programs/1258cc0/simtest", "-run=^$",
		"-driftlock.html=run.html", "-rapid.checks=1", "-rapid.seed=1", "-rapid.shrinktime=1s")
}
