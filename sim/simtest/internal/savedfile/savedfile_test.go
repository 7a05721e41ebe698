package savedfile

import (
	"path/filepath"
	"strings"
	"testing"

	"driftlock/internal/textio/cmdline"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// TestFilesAndCommands: the name of a test decides which file keeps its scenario, and which
// command runs it again.
func TestFilesAndCommands(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ test, file, command string }{
		{"TestX", "testdata/driftlock/TestX.json", `DRIFTLOCK_SCENARIO=testdata/driftlock/TestX.json go test -run '^TestX$' driftlock/sim/simtest/internal/savedfile`},
		{"TestX/case_1", "testdata/driftlock/TestX/case_1.json", `DRIFTLOCK_SCENARIO=testdata/driftlock/TestX/case_1.json go test -run '^TestX$/^case_1$' driftlock/sim/simtest/internal/savedfile`},
		{"TestX/a.b#01", "testdata/driftlock/TestX/a.b%2301.json", `DRIFTLOCK_SCENARIO=testdata/driftlock/TestX/a.b%2301.json go test -run '^TestX$/^a\.b#01$' driftlock/sim/simtest/internal/savedfile`},
		{"TestX/..", "testdata/driftlock/TestX/%2E..json", `DRIFTLOCK_SCENARIO=testdata/driftlock/TestX/%2E..json go test -run '^TestX$/^\.\.$' driftlock/sim/simtest/internal/savedfile`},
		{`TestX/it's_(a)|b`, "testdata/driftlock/TestX/it%27s_%28a%29%7Cb.json", `DRIFTLOCK_SCENARIO=testdata/driftlock/TestX/it%27s_%28a%29%7Cb.json go test -run '^TestX$/^it'\''s_\(a\)\|b$' driftlock/sim/simtest/internal/savedfile`},
		{"TestÜ", "testdata/driftlock/TestÜ.json", `DRIFTLOCK_SCENARIO='testdata/driftlock/TestÜ.json' go test -run '^TestÜ$' driftlock/sim/simtest/internal/savedfile`},
	} {
		if got := NameOf(c.test); got != c.file {
			t.Errorf("%s is kept in %s, want %s", c.test, got, c.file)
		}
		test := cmdline.TestNamed(c.test)
		test.Tags, test.Flags = "", nil // this binary may have some
		if got := test.WithScenario(NameOf(c.test)); got != c.command {
			t.Errorf("%s is run by\n%s, want\n%s", c.test, got, c.command)
		}
	}
}

// TestFilesStayInTheirFolder: every name gives a file in that folder, and two names give two
// files.
func TestFilesStayInTheirFolder(t *testing.T) {
	t.Parallel()
	names := rapid.StringOfN(rapid.SampledFrom([]rune("aB./\\%:*_ \x00é'")), 1, 12, -1)
	rapid.Check(t, func(t *rapid.T) {
		a, b := names.Draw(t, "a"), names.Draw(t, "b")
		for _, name := range []string{a, b} {
			file := NameOf(name)
			if !filepath.IsLocal(file) || !strings.HasPrefix(filepath.ToSlash(filepath.Clean(file)), "testdata/driftlock/") || strings.ContainsAny(file, "\\:* \x00'") {
				t.Fatalf("%q is kept in %q", name, file)
			}
		}
		if a != b && NameOf(a) == NameOf(b) {
			t.Fatalf("%q and %q are kept in one file, %s", a, b, NameOf(a))
		}
	})
}

// Two branches have the same first failure, and each saves another. Their files must not conflict.
func TestLaterFailuresGetDifferentNames(t *testing.T) {
	defer func(home string) { Home = home }(Home)
	names := map[string]bool{}
	for _, clients := range []int{2, 3} {
		Home = t.TempDir()
		for _, sc := range []scenario.Scenario{scenario.Plain(1, 1), scenario.Plain(clients, 1)} {
			file, err := SaveNew("TestX", sc)
			if err != nil {
				t.Fatal(err)
			}
			names[file.Name] = true
		}
		if files, _ := List("TestX"); len(files) != 2 {
			t.Errorf("the test would replay %q", files)
		}
	}
	if len(names) != 3 {
		t.Errorf("want one common file and one for each branch, got %v", names)
	}
}
