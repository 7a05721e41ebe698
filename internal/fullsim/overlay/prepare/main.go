// Command prepare is the -toolexec wrapper of "replay test". It gives the compiler more files for each package, with
// which a simulated program can have package variables of its own: see additions. It changes no source file.
//
// Package overlay builds it with the toolchain whose tools it wraps, so it imports only the standard library.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "prepare is for the flag -toolexec of the go command")
		os.Exit(2)
	}
	collectLessOften()
	err := wrap(os.Args[1], os.Args[2:])
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(max(exit.ExitCode(), 1))
	} else if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// collectLessOften trades memory for processor time, in this program and in the tool that it starts, unless the user
// has tuned the garbage collector. The soft limit keeps the heap of a huge package from growing fivefold.
func collectLessOften() {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	const percent, limit = 400, 2 << 30
	debug.SetGCPercent(percent)
	debug.SetMemoryLimit(limit)
	os.Setenv("GOGC", strconv.Itoa(percent))
	os.Setenv("GOMEMLIMIT", strconv.FormatInt(limit, 10))
}

func wrap(tool string, args []string) error {
	name := strings.TrimSuffix(filepath.Base(tool), ".exe")
	switch {
	case name == "vet":
		return vet(tool, args)
	case name != "compile":
		return run(tool, args)
	case slices.Equal(args, []string{"-V=full"}):
		return printVersion(tool)
	}
	p, wanted := readPackage(args)
	if !wanted {
		return compileAlone(tool, args)
	}
	files, problem := p.additions()
	if problem == nil {
		if problem = compileWith(tool, args, p, files); problem == nil {
			return nil
		}
	}
	if compileWith(tool, args, p, []string{p.refusal(problem)}) == nil {
		return nil
	}
	return compileAlone(tool, args) // it prints what is wrong with the package itself
}

// compileAlone compiles a package without additions.
func compileAlone(tool string, args []string) error {
	if err := run(tool, args); err != nil {
		return err
	}
	return saveTypes(args)
}

// standardVetFlags are the flags that "go test" gives to vet for a standard package, unless the user has chosen checks.
var standardVetFlags = []string{"-unsafeptr=false", "-unreachable=false"}

// vet skips the standard packages that a test imports. The default checks would learn from them only which functions
// wrap Printf, and vet has a list of those in fmt, log and testing. From Go 1.28 on, it also learns their types.
func vet(tool string, args []string) error {
	last := len(args) - 1
	if last < 0 || !slices.Equal(args[:last], standardVetFlags) {
		return run(tool, args)
	}
	text, err := os.ReadFile(args[last])
	if err != nil {
		return err
	}
	var config struct {
		VetxOnly    bool              // the package is only imported, and not tested
		VetxOutput  string            // the file for its facts
		PackageFile map[string]string // it is there if vet takes types from the compiler
	}
	if json.Unmarshal(text, &config) != nil || !config.VetxOnly || config.PackageFile == nil {
		return run(tool, args)
	}
	return os.WriteFile(config.VetxOutput, nil, 0o666)
}

func run(tool string, args []string) error {
	cmd := exec.Command(tool, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}

// printVersion makes this program a part of the key of the build cache, so that no ordinary build gets a prepared
// package. Its folder is named after its source.
func printVersion(tool string) error {
	version, err := exec.Command(tool, "-V=full").Output()
	if err == nil {
		_, err = fmt.Printf("%s %s\n", bytes.TrimSpace(version), filepath.Base(filepath.Dir(os.Args[0])))
	}
	return err
}

// compileWith compiles a package with more files. It prints nothing if that fails.
func compileWith(tool string, args []string, p *pkg, texts []string) error {
	dir := filepath.Dir(p.importCfg) // only this compilation uses it, whereas Go 1.28 puts all archives into one directory
	for i, text := range texts {
		file := filepath.Join(dir, fmt.Sprintf("_driftlock_%d.go", i))
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			return err
		}
		args = append(slices.Clip(args), file)
	}
	out, err := exec.Command(tool, args...).CombinedOutput()
	if err != nil {
		first, _, _ := strings.Cut(string(out), "\n")
		return fmt.Errorf("its initializers do not compile a second time: %s", first)
	}
	_, err = os.Stdout.Write(out)
	return errors.Join(err, saveTypes(args))
}
