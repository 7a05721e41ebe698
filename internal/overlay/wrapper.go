package overlay

import (
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
)

//go:embed prepare/main.go prepare/package.go prepare/additions.go prepare/sentinels.go
var wrapperSource embed.FS

// wrapper returns the program for the flag -toolexec, and builds it if the cache lacks it. The toolchain itself does
// that, because the program reads what its compiler writes.
func (t toolchain) wrapper(cache string) (string, error) {
	files := sources{"go.mod": "module prepare\n\ngo 1.26\n"}
	names, _ := fs.Glob(wrapperSource, "prepare/*") // the pattern is valid
	hash := sha256.New()
	fmt.Fprintln(hash, t.GOVERSION, runtime.GOOS, runtime.GOARCH)
	for _, name := range names {
		text, err := wrapperSource.ReadFile(name)
		if err != nil {
			return "", err
		}
		files[path.Base(name)] = string(text)
		hash.Write(text)
	}
	dir := filepath.Join(cache, fmt.Sprintf("prepare-%.8x", hash.Sum(nil)))
	program := filepath.Join(dir, "prepare.exe")
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	temp, err := os.MkdirTemp(dir, "new-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(temp)
	for name, text := range files {
		if err := ensureFile(filepath.Join(temp, name), text); err != nil {
			return "", err
		}
	}
	build := exec.Command(filepath.Join(t.GOROOT, "bin", "go"), "build", "-buildvcs=false", "-o", filepath.Base(program))
	build.Dir = temp
	build.Env = append(os.Environ(), "GOROOT="+t.GOROOT, "GOTOOLCHAIN=local", "GOWORK=off", "GO111MODULE=on",
		"GOFLAGS=-mod=mod", "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the wrapper of the compiler: %w\n%s", err, strings.TrimSpace(string(out)))
	}
	if err := os.Rename(filepath.Join(temp, filepath.Base(program)), program); err != nil {
		if _, missing := os.Stat(program); missing != nil { // on Windows, another build may be running it
			return "", err
		}
	}
	return program, nil
}
