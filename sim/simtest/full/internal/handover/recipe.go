package handover

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"driftlock/internal/fullsim/overlay"
	"driftlock/internal/textio/cmdline"
)

// A recipe says how this binary was built. GOFLAGS and the other variables are still in the environment.
type recipe struct {
	goCommand
	info *debug.BuildInfo
}

func ownRecipe() (recipe, error) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return recipe{}, errors.New("the binary has no build information")
	}
	command, err := parent(info.Settings)
	command.dir = spelledAs(command.dir, os.Getenv("PWD"))
	return recipe{command, info}, err
}

// check returns an error if a build with machines is not what the user has asked for. The binary's own arguments
// include the test flags of GOFLAGS.
func (r recipe) check(own cmdline.Arguments) error {
	if len(r.typed.GoFlags("overlay")) > 0 {
		return overlay.ErrOtherOverlay
	}
	for _, name := range []string{"bench", "fuzz", "list"} {
		if own.Value(name) != "" {
			return fmt.Errorf("-%s keeps the ordinary runtime. With -run '^$' it leaves out the tests", name)
		}
	}
	return nil
}

// buildFlags are the flags of "go test" that decide what it builds. A test compares them with "go help build".
var buildFlags = strings.Fields("race msan asan cover covermode coverpkg asmflags buildmode buildvcs compiler gccgoflags gcflags " +
	"installsuffix ldflags linkshared mod modfile pgo pkgdir tags trimpath toolexec")

// flags returns the flags that repeat the build for this package alone.
func (r recipe) flags() []string {
	var flags []cmdline.Flag
	for _, f := range r.typed.GoFlags(buildFlags...) {
		switch {
		case f.Name == "tags": // the build information has them with commas, which survive ps
			f.Value = setting(r.info, "-tags")
		case isForNamedPackages(f) && !r.isOfFiles():
			for _, pattern := range r.typed.Packages {
				flags = append(flags, cmdline.Flag{Name: f.Name, Value: pattern + "=" + f.Value})
			}
		}
		flags = append(flags, f)
	}
	if setting(r.info, "-cover") == "true" { // -coverprofile implies it
		flags = append(flags, cmdline.Flag{Name: "cover", Value: "true"})
	}
	return cmdline.Words(flags)
}

// isForNamedPackages reports whether a flag has no pattern, and so applies to each package on the command line.
func isForNamedPackages(f cmdline.Flag) bool {
	return (f.Name == "gcflags" || f.Name == "asmflags") && strings.HasPrefix(f.Value, "-")
}

func (r recipe) isOfFiles() bool { return strings.HasPrefix(r.info.Path, "command-line-arguments") }

// target returns the arguments that name this package.
func (r recipe) target() []string {
	if r.isOfFiles() {
		return r.typed.Packages
	}
	return []string{strings.TrimSuffix(r.info.Path, ".test")}
}

// compare returns an error if another binary was built otherwise, as when an init function has changed the environment.
func (r recipe) compare(other *debug.BuildInfo) error {
	if other.GoVersion != r.info.GoVersion {
		return fmt.Errorf("%s has built this binary, but the go command in PATH builds with %s", r.info.GoVersion, other.GoVersion)
	}
	for _, s := range slices.Concat(r.info.Settings, other.Settings) {
		f := cmdline.Flag{Name: strings.TrimPrefix(s.Key, "-"), Value: s.Value}
		mayDiffer := f == cmdline.NoDWARF || f == cmdline.NoSymbols || strings.HasPrefix(s.Key, "vcs")
		if was, is := setting(r.info, s.Key), setting(other, s.Key); was != is && !mayDiffer {
			return fmt.Errorf("this binary was built with %s=%q, and the second build has %q", s.Key, was, is)
		}
	}
	return nil
}

func setting(info *debug.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}
