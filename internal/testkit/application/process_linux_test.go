package application

import (
	"flag"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"example.com/application/shop"
)

func limitDescriptors(t *testing.T, n uint64) {
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: n, Max: n}); err != nil {
		t.Fatal(err)
	}
}

// The programs never close their files, and open far more than the limit in all.
func TestFilesOfEarlierRuns(t *testing.T) {
	prints(t, func() {
		const limit = 100
		limitDescriptors(t, limit)
		debug.SetGCPercent(-1)
		flag.Set("rapid.checks", "200")
		shared := sync.OnceValue(func() *os.File { return must(os.Create(filepath.Join(t.TempDir(), "shared"))) })
		starts := 0
		main := func() {
			starts++
			must(shared().WriteString("started\n"))
			shop.Journal = must(os.Open(os.DevNull))
			ofTimer, onStack := must(os.Open(os.DevNull)), must(os.Open(os.DevNull))
			time.AfterFunc(24*time.Hour, func() { ofTimer.Close() })
			time.Sleep(24 * time.Hour)
			onStack.Close()
		}
		simtest.Check(t, sim.Service(), func(p *sim.Process) { simtest.Main(p, main) }, simtest.OwnVariables(), besideAssembly,
			simtest.AllowWarnings("no-evidence"))
		if starts < 2*limit {
			t.Errorf("only %d programs have started", starts)
		}
	}, "scenarios passed", "!FAIL")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// The code copes with the error, and the test fails all the same.
func TestOutOfDescriptors(t *testing.T) {
	prints(t, func() {
		limitDescriptors(t, 50)
		var kept []*os.File
		defer func() {
			for _, file := range kept {
				file.Close()
			}
		}()
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			if file, err := os.Open(os.DevNull); err == nil {
				kept = append(kept, file)
			}
		})
	}, "FAIL", "a limit of the simulator", "has run out of file descriptors", `process_linux_test.go:\d+`, "!scenarios passed")
}
