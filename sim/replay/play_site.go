package replay

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"driftlock/internal/output"
)

// writeSite writes the page and what it needs to a folder, or nothing if one of the files is the user's.
func writeSite(dir, firstPage string) error {
	files := []struct {
		name string
		kind output.Kind
		make func() ([]byte, error)
	}{ // the page is first, because it marks the others as ours
		{name: "index.html", kind: output.PlayPage, make: func() ([]byte, error) { return []byte(firstPage), nil }},
		{name: "play.wasm", kind: output.PlayProgram, make: compilePlay},
		{name: "wasm_exec.js", kind: output.PlayRuntime, make: wasmRuntime},
	}
	for _, f := range files {
		if err := f.kind.Check(filepath.Join(dir, f.name)); err != nil {
			return err
		}
	}
	var site []output.File
	for _, f := range files {
		text, err := f.make()
		if err != nil {
			return err
		}
		site = append(site, output.File{Name: filepath.Join(dir, f.name), Text: text})
	}
	return output.Write(site...)
}

// compilePlay compiles the lock and the simulator to WebAssembly.
func compilePlay() ([]byte, error) {
	dir, err := os.MkdirTemp("", "driftlock-play-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "play.wasm")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", program, "driftlock/sim/replay/internal/play/wasm")
	build.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	if text, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("play --out needs Go and Driftlock's source: run it in Driftlock's repository, or in a "+
			"module that requires Driftlock. Without --out, play works anywhere.\ngo build: %w\n%s", err, text)
	}
	return os.ReadFile(program)
}

// wasmRuntime returns the script that runs Go programs in a browser.
func wasmRuntime() ([]byte, error) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
}
