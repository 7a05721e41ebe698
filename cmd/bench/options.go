package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// This file measures what options of a test cost.

const repository = "../.."

// measureVariables compares a test with and without simtest.OwnVariables, and a first build with and without the wrapper
// of the compiler that it needs.
func measureVariables() error {
	const module = repository + "/internal/testkit/application"
	if err := compareTests(module, "./cost", "TestShared", "TestOwn", "-rapid.checks=1000"); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	replay := filepath.Join(dir, "replay")
	if _, err := processorTime(repository, "go", "build", "-o", replay, "./cmd/replay"); err != nil {
		return err
	}
	var seconds []float64
	for i, flag := range []string{"-toolexec=", "-vet=off"} { // the second changes nothing
		cache := "GOCACHE=" + filepath.Join(dir, fmt.Sprint("cache", i))
		s, err := processorTime(module, "env", cache, replay, "test", "-vet=off", flag, "-c", "-o", os.DevNull, "./cost")
		if err != nil {
			return err
		}
		seconds = append(seconds, s)
	}
	printRatio("first build, without the wrapper", "with it", seconds[0], seconds[1])
	return nil
}

// compareTests prints the processor time of two passing tests of a package, their child processes included.
func compareTests(module, pkg, base, other string, flags ...string) error {
	return withTests(module, pkg, func(run runTest) error {
		figures, err := medians(2, *rounds, func(i int) ([]float64, error) {
			s, err := run([]string{base, other}[i], flags...)
			return []float64{s}, err
		})
		if err == nil {
			printRatio(base, other, figures[0][0], figures[1][0])
		}
		return err
	})
}

// A runTest returns the processor seconds of a test that passes.
type runTest func(name string, flags ...string) (float64, error)

// withTests compiles the tests of a package for measure.
func withTests(module, pkg string, measure func(runTest) error) error {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "x.test")
	if err := compileTests(module, pkg, binary); err != nil {
		return err
	}
	os.Setenv("DRIFTLOCK_LONG", "1") // a test that is skipped would cost nothing
	os.Setenv("DRIFTLOCK_REQUIRE", "postgres,mariadb")
	return measure(func(name string, flags ...string) (float64, error) {
		return processorTime(dir, binary, append([]string{"-test.run=^" + name + "$", "-rapid.seed=1"}, flags...)...)
	})
}

// compileTests compiles the tests of a package for full simulation.
func compileTests(module, pkg, binary string) error {
	module, err := filepath.Abs(module)
	if err != nil {
		return err
	}
	_, err = processorTime(repository, "go", "tool", "replay", "test", "-C", module, "-vet=off", "-c", "-o", binary, pkg)
	return err
}

func printRatio(base, other string, a, b float64) {
	printTable([][]string{{"processor s, " + base, other, "ratio"}, cells([]float64{a, b, b / a})})
}

// processorTime runs a command, and returns the seconds that it and its children have used.
func processorTime(dir, command string, args ...string) (float64, error) {
	cmd := exec.Command(command, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), nil
}
