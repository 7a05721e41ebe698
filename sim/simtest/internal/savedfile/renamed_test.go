package savedfile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// newPackage makes a folder with some source and some empty saved failures the package under test.
func newPackage(t *testing.T, source string, files ...string) {
	home := Home
	t.Cleanup(func() { Home = home })
	Home = t.TempDir()
	if err := os.WriteFile(Path("x_test.go"), []byte("package x\nfunc TestX(t *testing.T) {}\n"+source), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		os.MkdirAll(filepath.Dir(Path(Folder+file)), 0o777) // WriteFile reports the error
		if err := os.WriteFile(Path(Folder+file), nil, 0o666); err != nil {
			t.Skipf("this system has no such file: %v", err)
		}
	}
}

func TestWhatKeepsAFileFromBeingAnOrphan(t *testing.T) {
	for source, want := range map[string]int{
		"":                                      1,
		"// testdata/driftlock/TestOld+a.json":  1,
		"/*\nfunc TestOld(t *testing.T) {}\n*/": 1,
		"func (s suite) TestOld() {}":           1,
		`var _ = "testdata/driftlock/TestOld.json"`:                             1,
		`var _ = "testdata/driftlock/*.html"`:                                   1,
		`var _ = "testdata/driftlock" + "/TestShip.json"`:                       1,
		`var _ = Sprintf("%s.json", name) + "testdata/driftlock/TestShip.json"`: 1,
		`var _ = Join("fixtures", "*.json", "Test", "Test*")`:                   1,
		`var _ = Join("testdata", "driftlock", name) + Join(dir, "*.json")`:     1,
		`var _ = t.Run("TestOld", body)`:                                        1,

		"func TestOld(t *testing.T) {}":                                      0,
		"func halfEdited(":                                                   0,
		`var _ = "testdata/driftlock/TestOld+a.json"`:                        0,
		`var _ = Sprintf("%s/TestOld+a.json", dir)`:                          0,
		`var _ = Join("testdata", "driftlock", "TestOld+" + name + ".json")`: 0,
		`var _ = Sprintf("testdata/driftlock/%s+a.json", "TestOld")`:         0,
		`var _ = Glob("testdata/driftlock/*.json")`:                          0,
		`var _ = Glob(filepath.Join("testdata", "driftlock", "*.json"))`:     0,
		`var _ = Glob(filepath.Join(root, "testdata/driftlock/", "*.json"))`: 0,
		`var _ = Glob(dir + "TestOld*")`:                                     0,
	} {
		newPackage(t, source, "TestOld+a.json", "TestX.json", "TestX/gone.json", "notes.json")
		if got := orphans(); len(got) != want {
			t.Errorf("with the source %q, want %d orphans, got %q", source, want, got)
		}
	}
}

func TestOrphansMayHaveAnyName(t *testing.T) {
	for _, name := range []string{"TestOld (1).json", "TestOld\xff.json", "TestOld[.json", "TestOld/a+b/c.json"} {
		t.Run(name, func(t *testing.T) {
			newPackage(t, "", name, "\xff")
			for _, loop := range []string{"a", "b"} {
				if err := os.Symlink(".", Path(Folder+loop)); err != nil {
					t.Skip(err)
				}
			}
			if got := orphans(); len(got) != 1 || !strings.Contains(got[0], name) {
				t.Errorf("got %q", got)
			}
			if files, err := List("TestX"); len(files) > 0 || err != nil {
				t.Errorf("another test gets %q, %v", files, err)
			}
		})
	}
}

func TestListHasCopiesParentsAndSubtests(t *testing.T) {
	want := []string{"TestX/a.json", "TestX/a(2).json", "TestX/a (1).json", "TestX/a copy.json", "TestX.json", "TestX/a/b.json"}
	newPackage(t, "", append([]string{"TestX/ab.json", "TestXY.json", "TestX/a.html"}, want...)...)
	got, err := List("TestX/a")
	for i := range got {
		got[i] = strings.TrimPrefix(got[i], Folder)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
