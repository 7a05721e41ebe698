package sqlhost

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCompilerMustBeForGlibc(t *testing.T) {
	for macro, isGlibc := range map[string]bool{"__GLIBC__ 2": true, "EDOM 33": false} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		script := "#!/bin/sh\necho '#define " + macro + "'\n"
		if err := os.WriteFile(filepath.Join(dir, "cc"), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err := FindCompiler("simpg")
		if (err == nil) != isGlibc {
			t.Errorf("a compiler that defines %s: %v", macro, err)
		}
		if err != nil && !strings.Contains(err.Error(), "simpg needs Linux with glibc") {
			t.Errorf("the error does not ask for glibc: %v", err)
		}
	}
}
