package simtest

// This file decides how a test was invoked. Each entry point does that once, and passes the result down.
// Rapid's flags and environment variables are read in rapid.go.

import (
	"encoding/json"
	"flag"
	"os"
	"testing"

	"driftlock/internal/cmdline"
	"driftlock/sim/internal/text/exchange"
)

// An invocation says who has started a test, what it is to do, and how it is to show the result.
type invocation struct {
	t    *testing.T
	mode mode

	chosen  string           // the scenario file that the test binary is to run instead of a search, or ""
	file    string           // the same, but "" in the parent and the subtests of a test that replay has started
	request exchange.Request // zero unless replay has started the test binary
	isAsked bool             // replay waits for the answer of this very test

	search    searchFlags
	searchErr error  // about those flags
	order     *order // nil unless this process is a worker
	toShrink  string // the file of shrinkInSubprocess, in that subprocess

	trace, text, at, breakAt, details settingValue
	html                              string // the file or folder for HTML reports, or ""
	isCI                              bool
}

// A mode is what a call of Check does. The other entry points only ask whether there is a file.
type mode uint8

const (
	searching          mode = iota
	showingCalm             // prints the run without faults
	runningFile             // runs the chosen file
	standingAside           // does nothing, because the chosen file is for another test
	workingForParent        // searches one shard, as a worker
	shrinkingForParent      // see shrink_subprocess.go
	refusingFlags           // reports searchErr
)

// invocationOf reads the flags and the environment anew, because a test may call t.Setenv.
func invocationOf(t *testing.T) invocation {
	in := invocation{
		t:       t,
		chosen:  cmdline.ChosenScenario(),
		file:    chosenFor(t.Name()),
		request: fromParent.request,
		isAsked: fromParent.request.Test == t.Name(),

		order:    fromParent.order,
		toShrink: os.Getenv(shrinkVariable),

		trace:   traceSetting.get(),
		text:    textSetting.get(),
		at:      atSetting.get(),
		breakAt: breakSetting.get(),
		details: detailsSetting.get(),
		html:    *htmlFlag,
		isCI:    os.Getenv("CI") != "", // the common CI services set it
	}
	in.search, in.searchErr = readSearchFlags()
	in.mode = in.chooseMode()
	return in
}

// chooseMode lets the first case win. For example, a subprocess that shrinks has inherited its parent's chosen file.
func (in invocation) chooseMode() mode {
	switch {
	case in.toShrink != "":
		return shrinkingForParent
	case in.file != "":
		return runningFile
	case in.chosen != "":
		return standingAside
	case in.searchErr != nil:
		return refusingFlags
	case in.search.calm:
		return showingCalm
	case in.order != nil:
		return workingForParent
	}
	return searching
}

// chosenFor returns invocation.file. A generator calls it too, because it knows only the name of its test.
func chosenFor(test string) string {
	if asked := fromParent.request.Test; asked != "" && asked != test {
		return ""
	}
	return cmdline.ChosenScenario()
}

// fromParent has what the process that started this one has passed. It doesn't change once the tests have begun.
var fromParent struct {
	request exchange.Request
	order   *order
}

func init() {
	flag.Func(exchange.Flag, "only for the command replay", func(text string) error {
		if text == "" { // as testAgain passes it on
			return nil
		}
		return json.Unmarshal([]byte(text), &fromParent.request)
	})
	if text := os.Getenv(workerVariable); text != "" && json.Unmarshal([]byte(text), &fromParent.order) == nil {
		os.Unsetenv(workerVariable) // so that a process which a worker starts is no worker
	}
}
