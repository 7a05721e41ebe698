package cmdline

import (
	"slices"
	"strings"
)

// Arguments are those of "go test".
type Arguments struct {
	Packages []string
	Flags    []Flag
}

// A Flag is one flag of "go test". A switch has the value "true".
type Flag struct {
	Name, Value string // the name lacks dashes and the prefix "test."
	IsPassedOn  bool   // it follows -args, so the go command does not read it
}

// String returns the flag as one argument.
func (f Flag) String() string {
	if f.Value == "true" && slices.Contains(switches, f.Name) {
		return "-" + f.Name
	}
	return "-" + f.Name + "=" + f.Value
}

// switches are the flags that take no value from the next argument.
var switches = strings.Fields("a n x v c race msan asan work cover short json failfast benchmem fullpath trimpath linkshared " +
	"modcacherw buildvcs artifacts args")

// ParseArguments reads what follows "go test". As for the go command, no package follows a flag of the test binary.
func ParseArguments(args []string) (a Arguments) {
	isPassedOn, packagesAreOver := false, false
	for ; len(args) > 0; args = args[1:] {
		if !strings.HasPrefix(args[0], "-") {
			if !packagesAreOver {
				a.Packages = append(a.Packages, args[0])
			}
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		name = strings.TrimPrefix(name, "test.")
		isPassedOn = isPassedOn || name == "args" || name == ""
		packagesAreOver = packagesAreOver || isPassedOn || strings.Contains(name, ".")
		switch {
		case hasValue:
		case slices.Contains(switches, name), len(args) == 1, strings.HasPrefix(args[1], "-") && !strings.HasSuffix(name, "flags"):
			value = "true"
		default:
			args = args[1:]
			value = args[0]
		}
		a.Flags = append(a.Flags, Flag{name, value, isPassedOn})
	}
	return a
}

// Value returns the last value of a flag, or "".
func (a Arguments) Value(name string) string {
	for _, f := range slices.Backward(a.Flags) {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// GoFlags returns the flags with some names that the go command reads, in their order.
func (a Arguments) GoFlags(names ...string) []Flag {
	return slices.DeleteFunc(slices.Clone(a.Flags), func(f Flag) bool { return f.IsPassedOn || !slices.Contains(names, f.Name) })
}

// HidesPasses reports whether go test would run tests, and drop the output of a package that passes.
func (a Arguments) HidesPasses() bool {
	isOn := func(name string) bool { return !slices.Contains([]string{"", "false", "0"}, a.Value(name)) }
	return len(a.Packages) > 0 && !slices.ContainsFunc([]string{"v", "json", "c", "n", "list", "bench", "fuzz"}, isOn)
}

// Words returns an argument for each flag.
func Words(flags []Flag) (words []string) {
	for _, f := range flags {
		words = append(words, f.String())
	}
	return words
}
