// Package gotest is the command "replay test". It runs go test with the overlay, shows the warnings of packages that pass,
// and records the exit status of a shard. It must not import the simulator: see cmd/tool/replay.
package gotest

import (
	"slices"
	"strings"
)

// A Line is the command line of go test.
type Line struct {
	packages []string
	flags    map[string]string // without dashes and the prefix "test."
}

// switches are the flags that take no value from the next argument.
var switches = strings.Fields("a n x v c race msan asan work cover short json failfast benchmem fullpath trimpath linkshared " +
	"modcacherw buildvcs artifacts args")

// Parse reads the flags of GOFLAGS and the arguments. As for the go command, no package follows a flag of the test binary.
func Parse(goflags, args []string) Line {
	l := Line{flags: map[string]string{}}
	isForBinary := false
	for args = slices.Concat(goflags, args); len(args) > 0; args = args[1:] {
		if !strings.HasPrefix(args[0], "-") {
			if !isForBinary {
				l.packages = append(l.packages, args[0])
			}
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		name = strings.TrimPrefix(name, "test.")
		isForeign := strings.Contains(name, ".")
		isForBinary = isForBinary || isForeign || name == "args" || name == ""
		switch {
		case hasValue:
		case slices.Contains(switches, name), len(args) == 1, strings.HasPrefix(args[1], "-") && !strings.HasSuffix(name, "flags"):
			value = "true"
		default:
			args = args[1:]
			value = args[0]
		}
		l.flags[name] = value
	}
	return l
}

// HidesPasses reports whether go test would run tests, and drop the output of a package that passes.
func (l Line) HidesPasses() bool {
	isOn := func(name string) bool { return !slices.Contains([]string{"", "false", "0"}, l.flags[name]) }
	return len(l.packages) > 0 && !slices.ContainsFunc([]string{"v", "json", "c", "n", "list", "bench", "fuzz"}, isOn)
}

// ShowingPasses returns arguments with which the go command is verbose, and the tests are not. The go command then prints
// all that a package has written, and keeps it with a cached result.
func ShowingPasses(args []string) []string {
	own, ofBinary := args, []string(nil)
	if i := slices.IndexFunc(args, func(arg string) bool { return arg == "-args" || arg == "--args" }); i >= 0 {
		own, ofBinary = args[:i], args[i+1:]
	} else if i := slices.Index(args, "--"); i >= 0 {
		own, ofBinary = args[:i], args[i:]
	}
	return slices.Concat(own, []string{"-v", "-args", "-test.v=false"}, ofBinary)
}
