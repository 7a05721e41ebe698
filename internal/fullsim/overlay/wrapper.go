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
//go:embed prepare/types.go prepare/encode.go prepare/encode_older.go
var wrapperSource embed.FS

// wrapper returns the program for the flag -toolexec, and builds it if the cache lacks it. The toolchain itself does
// that, because the program reads what its compiler writes.
func (t toolchain) wrapper(cache string) (string, error) {
	files := sources{"go.mod": "module prepare\n\ngo 1.27\n"}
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
	program := filepath.Join(cache, fmt.Sprintf("prepare-%.8x", hash.Sum(nil)), "prepare.exe")
	return program, EnsureProgram(program, func(draft string) error { return t.compile(files, draft) })
}

// compile writes the files of a module into the folder of a program, and builds that from them.
func (t toolchain) compile(files sources, program string) error {
	dir := filepath.Dir(program)
	for name, text := range files {
		if err := ensureFile(filepath.Join(dir, name), text); err != nil {
			return err
		}
	}
	build := exec.Command(filepath.Join(t.GOROOT, "bin", "go"), "build", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Base(program))
	build.Dir = dir
	build.Env = append(CompilerEnvironment(), "GOROOT="+t.GOROOT, "GOTOOLCHAIN=local", "GOWORK=off", "GO111MODULE=on",
		"GOFLAGS=-mod=mod", "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building the wrapper of the compiler: %w\n%s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// CompilerEnvironment returns the environment for a go command that builds a tool, and so runs without the wrapper. Like
// the wrapper, it trades memory for processor time, unless the user has tuned the garbage collector.
func CompilerEnvironment() []string {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return os.Environ()
	}
	return append(os.Environ(), "GOGC=400", "GOMEMLIMIT=2GiB")
}
