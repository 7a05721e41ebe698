package checkrun

import (
	"encoding/json"
	"os"

	"driftlock/internal/job"
	"driftlock/sim/internal/search"
	"driftlock/sim/simtest/internal/testenv"
)

// A call of Check usually searches. But the user may have chosen a file, or the test binary may be a subprocess of
// another one:
//
//	DRIFTLOCK_SCENARIO=testdata/driftlock/TestJob.json   runs that file
//	DRIFTLOCK_WORKER={"Test": "TestJob", "Call": 1, …}   searches one shard for the parent

// A mode is what a call of Check does.
type mode uint8

const (
	searching          mode = iota
	showingCalm             // prints the run without faults
	runningFile             // runs the chosen file
	standingAside           // does nothing, because the chosen file is for another test
	workingForParent        // searches one shard, as a worker
	shrinkingForParent      // see shrink_subprocess.go
	refusingFlags           // reports the error of readSearchFlags
)

// modeOf lets the first case win. For example, a subprocess that shrinks has inherited its parent's chosen file.
func modeOf(in testenv.Invocation, flags searchFlags, flagsErr error) mode {
	switch {
	case os.Getenv(shrinkVariable) != "":
		return shrinkingForParent
	case in.File != "":
		return runningFile
	case in.Chosen != "":
		return standingAside
	case flagsErr != nil:
		return refusingFlags
	case flags.calm:
		return showingCalm
	case order != nil:
		return workingForParent
	}
	return searching
}

// A searchStart is what the processes of one search must agree on.
type searchStart struct {
	Seed   uint64
	Limits search.TimeLimits

	// FirstSeed decides the inputs of the first runs. It is 0 in a shard: each may have another seed, and all must make
	// the same.
	FirstSeed uint64
}

// newStart returns the start of a search that begins now.
func (c *check) newStart(flags searchFlags) searchStart {
	start := searchStart{Seed: searchSeed(), Limits: c.newBudget(flags.Time, false).TimeLimits}
	if flags.Shard == job.Whole {
		start.FirstSeed = start.Seed
	}
	return start
}

// shrinkVariable names the file with the scenario that a subprocess is to shrink.
const shrinkVariable = "DRIFTLOCK_REDUCE"

// workerVariable has the order of a worker.
const workerVariable = "DRIFTLOCK_WORKER"

// A workerOrder says which call of Check a worker is for, and when its parent must have the result.
type workerOrder struct {
	Test  string
	Call  int
	Start searchStart
}

// order is nil unless this process is a worker.
var order *workerOrder

func init() {
	if text := os.Getenv(workerVariable); text != "" && json.Unmarshal([]byte(text), &order) == nil {
		os.Unsetenv(workerVariable) // so that a process which a worker starts is no worker
	}
}
