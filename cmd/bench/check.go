package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	repository = "../.."
	baseline   = "c20d61c"
	goRedis    = "github.com/redis/go-redis/v9@v9.23.0" // for both, because its retries decide how long a run is
	services   = repository + "/internal/testkit/release/testdata/programs/" + baseline + "/tests"
)

// measureChecks compares the processor time of passing tests with that of a release. It measures the last commit.
func measureChecks() error {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var binaries []string
	for _, commit := range []string{baseline, "HEAD"} {
		binary, err := buildServices(commit, filepath.Join(dir, commit))
		if err != nil {
			return fmt.Errorf("building the tests on %s: %w", commit, err)
		}
		binaries = append(binaries, binary)
	}
	table := [][]string{{"service", "processor s, " + baseline, "processor s, now", "ratio"}}
	for _, name := range strings.Fields("Renew Leader Queue Counter Redlock") {
		figures, err := medians(len(binaries), *rounds, func(i int) ([]float64, error) {
			// With a count, both make the same number of random runs however fast they are.
			only := "-test.run=^TestCorrect" + name + "OnMachines$"
			seconds, err := processorTime(dir, binaries[i], only, "-rapid.seed=1", "-rapid.checks=100")
			return []float64{seconds}, err
		})
		if err != nil {
			return err
		}
		then, now := figures[0][0], figures[1][0]
		table = append(table, append([]string{name}, cells([]float64{then, now, now / then})...))
	}
	printTable(table)
	return nil
}

// buildServices checks a commit out into a folder, and returns the binary of the services' tests.
func buildServices(commit, dir string) (string, error) {
	archive, err := exec.Command("git", "-C", repository, "archive", "--format=zip", commit).Output()
	if err != nil {
		return "", err
	}
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(dir, files); err != nil {
		return "", err
	}
	if err := os.CopyFS(filepath.Join(dir, "services"), os.DirFS(services)); err != nil {
		return "", err
	}
	for _, args := range []string{"get " + goRedis, "run ./cmd/replay test -vet=off -c -o services.test ./services"} {
		cmd := exec.Command("go", strings.Fields(args)...)
		cmd.Dir, cmd.Stderr = dir, os.Stderr
		if err := cmd.Run(); err != nil {
			return "", err
		}
	}
	return filepath.Join(dir, "services.test"), nil
}
