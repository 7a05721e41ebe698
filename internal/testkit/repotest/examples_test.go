package repotest

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// A user copies an example's folder without our own checks. Go would refuse an import of an internal package there, and
// the module driftlock does not contain the other examples.
func TestExamplesImportOnlyWhatUsersCan(t *testing.T) {
	err := filepath.WalkDir("examples", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" || isOwnCheck(name) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, readText(t, name), parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range file.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			if strings.Contains(imported+"/", "/internal/") || within(imported, "examples") {
				t.Errorf("%s imports %s, so a user cannot copy it: move that check to internal_test.go", name, imported)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func isOwnCheck(file string) bool {
	return filepath.Base(file) == "internal_test.go" || strings.HasSuffix(file, "_internal_test.go")
}
