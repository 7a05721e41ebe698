package cmdline

import (
	"flag"
	"os"
	"slices"
	"strings"
)

// This file finds the flags that the tests of a package define themselves, such as -limit=10s. They can decide a verdict, so a
// rerun needs them. A value may be a secret, so it belongs only in the output of a test, and not in a file.

// OwnFlags returns those on the command line of this test binary, in their order.
func OwnFlags() []Flag { return ownFlags(flag.CommandLine, os.Args[1:]) }

// ownFlags reads the arguments as package flag does. The set itself won't do, because a flag.Func doesn't keep its value.
func ownFlags(set *flag.FlagSet, args []string) (own []Flag) {
	for ; len(args) > 0 && strings.HasPrefix(args[0], "-"); args = args[1:] {
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		defined := set.Lookup(name)
		if defined == nil {
			break
		}
		switch b, ok := defined.Value.(interface{ IsBoolFlag() bool }); {
		case hasValue:
		case ok && b.IsBoolFlag(), len(args) == 1:
			value = "true"
		default:
			args = args[1:]
			value = args[0]
		}
		if IsOwnFlag(name) {
			own = append(own, Flag{Name: name, Value: value, IsPassedOn: true})
		}
	}
	return own
}

// IsOwnFlag reports whether a flag of a test binary belongs neither to package testing, nor to rapid, nor to Driftlock.
func IsOwnFlag(name string) bool {
	owner, _, hasOwner := strings.Cut(name, ".")
	return !hasOwner || !slices.Contains([]string{"test", "rapid", "driftlock"}, owner)
}

// OwnFlagNames returns the sorted names of OwnFlags.
func OwnFlagNames() (names []string) {
	for _, f := range OwnFlags() {
		names = append(names, f.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Placeholder stands for the value of a flag, where that is secret or unknown.
const Placeholder = "VALUE"

// UnsetFlags returns the names for which this test binary has a flag that is not set. Placeholder doesn't set a flag, because
// the user has then pasted a command without filling it in.
func UnsetFlags(names []string) []string {
	isSet := map[string]bool{}
	flag.Visit(func(f *flag.Flag) { isSet[f.Name] = true })
	for _, f := range OwnFlags() {
		if f.Value == Placeholder {
			isSet[f.Name] = false
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isSet[name] || flag.Lookup(name) == nil })
}

// HideValues returns a text in whose commands each of OwnFlags has the value Placeholder. Use it for a text that goes into a file.
func HideValues(text string) string { return hideValues(text, OwnFlags()) }

func hideValues(text string, flags []Flag) string {
	flags = slices.DeleteFunc(slices.Clone(flags), func(f Flag) bool { return f.Value == "true" })
	slices.SortFunc(flags, func(a, b Flag) int { return len(b.Value) - len(a.Value) }) // one value may begin with another
	var pairs []string
	for _, f := range flags {
		for _, prefix := range []string{"-", "--go=-", "--go=--"} {
			pairs = append(pairs, " "+Quote(prefix+f.Name+"="+f.Value), " "+Quote(prefix+f.Name+"="+Placeholder))
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// AfterArgs returns the arguments of "go test" that hand flags to the test binary, even if the go command has flags of the
// same names.
func AfterArgs(words []string) []string {
	if len(words) == 0 {
		return nil
	}
	return append([]string{"-args"}, words...)
}
