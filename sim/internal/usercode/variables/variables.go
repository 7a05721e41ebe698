// Package variables chooses the packages whose variables each simulated program has for itself.
//
// The wrapper in overlay/prepare has listed the variables of every package, and the runtime exchanges those that are
// chosen here.
package variables

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/callsite"
)

// A pkg is a package of the test binary. See runtimehook.Runtime.
type pkg struct {
	path, problem  string
	standard       bool
	zeroed, copied []any
	initialize     func()
}

// packages returns them in the order of their initialization.
var packages = sync.OnceValue(func() (all []pkg) {
	runtimehook.Runtime.MachinePackages(func(path string, standard bool, problem string, zeroed, copied []any, initialize func()) {
		all = append(all, pkg{path, problem, standard, zeroed, copied, initialize})
	})
	return all
})

// A Choice is the main module, the state of a process in the standard library, and some dependencies. Any goroutine may
// use it.
type Choice struct {
	patterns []string

	mu         sync.Mutex
	registries []string // see Adopt
}

// With returns a choice that also has the dependencies that match some patterns. The receiver may be nil.
func (c *Choice) With(patterns ...string) *Choice {
	if c != nil {
		patterns = slices.Concat(c.patterns, patterns)
	}
	return &Choice{patterns: patterns}
}

// matches reports whether an import path is that of a pattern, or below it if that ends in "/...".
func matches(pattern, path string) bool {
	root, isTree := strings.CutSuffix(pattern, "/...")
	return path == root || isTree && strings.HasPrefix(path, root+"/")
}

func (c *Choice) has(p pkg) bool {
	named := slices.ContainsFunc(c.patterns, func(pattern string) bool { return matches(pattern, p.path) })
	return named || p.standard || matches(callsite.MainModule()+"/...", p.path) || slices.Contains(c.Registries(), p.path)
}

// CheckGo returns an error if the wrapper could not prepare a standard package, as may happen with a new Go. Programs would
// then share nearly all variables, so verdicts would be wrong. The hooks must be enabled.
func CheckGo() error {
	for _, p := range packages() {
		if p.standard && p.problem != "" {
			return fmt.Errorf("simtest.OwnVariables does not work with %s; update Driftlock, or choose another Go: package %s: %s",
				runtime.Version(), p.path, p.problem)
		}
	}
	return nil
}

// Check returns why the test binary cannot honour the choice. The hooks must be enabled.
func (c *Choice) Check() error {
	if err := CheckGo(); err != nil {
		return err
	}
	if len(packages()) == 0 {
		return errors.New(`simtest.OwnVariables needs the flag -toolexec of "replay test", and the go command takes only one: leave yours out`)
	}
	for _, pattern := range c.patterns {
		if !slices.ContainsFunc(packages(), func(p pkg) bool { return matches(pattern, p.path) }) {
			return fmt.Errorf(`simtest.OwnVariables: %q matches no dependency of this test that has package variables. `+
				`Give an import path, with "/..." for the packages below it too. `+
				`Packages of Driftlock and of the standard library cannot be named`, pattern)
		}
	}
	for _, p := range packages() {
		if p.problem != "" && slices.Contains(c.patterns, p.path) {
			return fmt.Errorf("simtest.OwnVariables: programs cannot have their own variables of %s: %s", p.path, p.problem)
		}
	}
	return nil
}

// Unprepared returns the chosen packages that stay shared, each with the reason.
func (c *Choice) Unprepared() (list []string) {
	for _, p := range packages() {
		if p.problem != "" && c.has(p) {
			list = append(list, fmt.Sprintf("%s (%s)", p.path, p.problem))
		}
	}
	return list
}

// Registries returns the packages that Adopt has added.
func (c *Choice) Registries() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clip(c.registries)
}

// duplicate matches what registries say if a name is taken.
var duplicate = regexp.MustCompile(`(?i)already|duplicate|twice|redefined|reuse|conflict`)

// Adopt adds a shared package that has refused a registration, and reports whether there was one. It takes the value of
// a panic or an error of the simulator, with its stack.
//
// All initializers have worked when the test binary started. So if one fails now in a shared package, then because of what
// that has kept. Later in a run, only the text tells a refusal from a bug, which another run might miss.
func (c *Choice) Adopt(failure any, stack string) bool {
	if _, isFault := failure.(runtime.Error); isFault {
		return false
	}
	frames := callsite.Parse(stack)
	initializes := slices.ContainsFunc(frames, func(f callsite.Frame) bool { return strings.Contains(f.Function, "._driftlockInit") })
	if _, isLimit := failure.(*callsite.StackError); !initializes && (isLimit || !duplicate.MatchString(fmt.Sprint(failure))) {
		return false
	}
	path := callsite.Culprit(frames)
	i := slices.IndexFunc(packages(), func(p pkg) bool { return p.path == path })
	if i < 0 || packages()[i].problem != "" || c.has(packages()[i]) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.registries = append(c.registries, path)
	return true
}

// A Set is what is chosen for one run.
type Set struct {
	Variables []any // pointers to them
	Copied    int   // how many, at the beginning, start with the test's values

	Packages []bool // whether each of the test binary is chosen

	initializers []func()
}

// Set returns what is chosen now.
func (c *Choice) Set() *Set {
	// A program may assign these, but their packages cannot be initialized again.
	s := &Set{Variables: []any{&os.Args, &time.Local, &http.DefaultClient, &http.DefaultTransport, &http.DefaultServeMux}}
	var zeroed []any
	for _, p := range packages() {
		s.Packages = append(s.Packages, c.has(p) && p.problem == "")
		if c.has(p) {
			s.Variables, zeroed = append(s.Variables, p.copied...), append(zeroed, p.zeroed...)
			s.initializers = append(s.initializers, p.initialize)
		}
	}
	s.Copied, s.Variables = len(s.Variables), append(s.Variables, zeroed...)
	return s
}

// Initialize does what precedes main. The caller must have new variables of the set.
func (s *Set) Initialize(program string) {
	os.Args, http.DefaultServeMux = []string{program}, http.NewServeMux()
	http.DefaultClient = new(*http.DefaultClient) // programs change these two in place
	if transport, ok := http.DefaultTransport.(*http.Transport); ok {
		http.DefaultTransport = transport.Clone()
	}
	for _, initialize := range s.initializers {
		initialize()
	}
}
