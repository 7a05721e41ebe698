package main

// This file measures what ten times the work costs. Each measurement is a process of its own, so its memory is its own too.

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
)

// mostGrowth is how many times the CPU time and the memory ten times the work may take.
const mostGrowth = 13

// A scaleRow is a feature, and one way in which its work grows.
type scaleRow struct {
	name   string
	unit   string // what grows
	size   int    // the smaller of the two
	status int    // with which its command exits

	// command prepares the input of a size, and returns the command to measure.
	command func(l *lab, size int) (*exec.Cmd, error)
}

// A lab has the folder, the programs and the servers of the rows. It builds and starts them when a row first needs them.
type lab struct {
	dir           string
	replay, tests func() (program string, err error)
	servers       farm
}

func newLab(dir string) *lab {
	l := &lab{dir: dir}
	l.replay = sync.OnceValues(func() (string, error) {
		program := filepath.Join(dir, "replay")
		_, err := processorTime(repository, "go", "build", "-o", program, "./cmd/replay")
		return program, err
	})
	l.tests = sync.OnceValues(func() (string, error) {
		program := filepath.Join(dir, "scale.test")
		return program, compileTests(".", "./scale", program)
	})
	return l
}

// measureScale prints the ratios of each row, and fails if one is above mostGrowth.
func measureScale() error {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	l := newLab(dir)
	defer func() { l.servers.stop() }()

	table := [][]string{{"Feature", "1× → 10×", "CPU s", "Ratio", "MB", "Ratio"}}
	var problems []error
	for _, row := range scaleRows {
		if !strings.HasPrefix(row.name, *only) {
			continue
		}
		sizes := []int{row.size, 10 * row.size}
		costs, err := medians(len(sizes), scaleRounds(), func(i int) ([]float64, error) { return l.cost(row, sizes[i]) })
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", row.name, err))
			continue
		}
		line := []string{row.name, fmt.Sprintf("%d → %d %s", sizes[0], sizes[1], row.unit)}
		var worst float64
		for i, small := range costs[0] {
			large := costs[1][i]
			text := cells([]float64{small, large, large / small})
			line = append(line, text[0]+" → "+text[1], text[2])
			worst = max(worst, large/small)
		}
		if worst > mostGrowth {
			problems = append(problems, fmt.Errorf("%s: ten times the work costs more than %d times as much", row.name, mostGrowth))
		}
		fmt.Fprintln(os.Stderr, strings.Join(line, "  "))
		table = append(table, line)
	}
	if len(table) == 1 && problems == nil {
		return fmt.Errorf("no row begins with %q", *only)
	}
	printTable(table)
	return errors.Join(problems...)
}

// scaleRounds returns 1 unless -rounds is given, because CPU time varies less than the speeds that other commands measure.
func scaleRounds() int {
	n := 1
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "rounds" {
			n = *rounds
		}
	})
	return n
}

// cost returns the CPU seconds and the peak megabytes of a row at a size.
func (l *lab) cost(row scaleRow, size int) ([]float64, error) {
	cmd, err := row.command(l, size)
	if err != nil {
		return nil, err
	}
	return l.run(cmd, row.status)
}

// A trial is a command to measure.
type trial struct {
	Args   []string
	Dir    string
	Status int // with which it must exit
}

// run measures a command in an empty folder, so that it finds no failure that an earlier one has saved. On Linux a process begins
// with the peak memory of its parent, so the parent is a new process that has done nothing else.
func (l *lab) run(cmd *exec.Cmd, status int) (cost []float64, err error) {
	dir, err := os.MkdirTemp(l.dir, "run")
	if err != nil {
		return nil, err
	}
	program, err := filepath.Abs(cmd.Path)
	if err != nil {
		return nil, err
	}
	out, err := again("trial", trial{append([]string{program}, cmd.Args[1:]...), dir, status}).Output()
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(out, &cost)
	return cost, err
}

// runTrial prints the CPU seconds and the peak megabytes of a trial.
func runTrial() error {
	var t trial
	if err := argument(&t); err != nil {
		return err
	}
	var out bytes.Buffer
	cmd := exec.Command(t.Args[0], t.Args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.Dir, &out, &out
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=2", "GOGC=") // the same on every computer
	err := cmd.Run()
	state := cmd.ProcessState
	if state.ExitCode() != t.Status {
		return fmt.Errorf("%v must exit with %d (error: %v):\n%.1500s", cmd, t.Status, err, &out)
	}
	peak := float64(state.SysUsage().(*syscall.Rusage).Maxrss)
	if runtime.GOOS != "darwin" { // which counts bytes
		peak *= 1024
	}
	return json.NewEncoder(os.Stdout).Encode([]float64{(state.UserTime() + state.SystemTime()).Seconds(), peak / 1e6})
}
