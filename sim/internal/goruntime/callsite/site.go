// Not simulated: the answer depends only on the binary.

package callsite

import (
	"path"
	"slices"
	"strings"
)

// A Site is where code reads the clock or locks a mutex. If the standard library does that, it is the call into that
// library.
type Site struct {
	Function string // which survives an edit that only moves lines: see Frame.stableName
	Line     string // with that of its caller, such as "cache.go:12 from main.go:40"
	Owner    Owner
	InTest   bool

	symbol string // the compiler's name of the function
}

// An Owner is whose code a Site is in. The lower is the nearer to the user.
type Owner uint8

const (
	User       Owner = iota + 1
	Dependency       // that the user's code calls, or that has started the goroutine
	Indirect         // a dependency that another calls
	Standard         // the standard library alone
	Driftlock
)

// IsCode reports whether the call site is in the code under test.
func (p Site) IsCode() bool { return p.Owner < Standard }

// Sites finds the call sites of one run after another. Only one goroutine may use it at a time.
type Sites struct {
	path   Path
	byPath map[Path]Site
}

// OfHook returns the call site that has called the runtime's hook, which has called the caller.
func (sites *Sites) OfHook() Site {
	if !sites.path.Find() {
		stack := Here()
		sites.path = Path{}
		copy(sites.path[:], stack[:])
	}
	site, known := sites.byPath[sites.path]
	if known {
		return site
	}
	frames := Here().Frames()
	site = siteOf(frames[max(0, slices.IndexFunc(frames, Frame.isStandard)):])
	if sites.byPath == nil {
		sites.byPath = map[Path]Site{}
	}
	sites.byPath[sites.path] = site
	return site
}

func siteOf(frames []Frame) Site {
	if slices.ContainsFunc(frames, Frame.fillsCache) {
		return Site{Owner: Standard}
	}
	frames = slices.DeleteFunc(frames, func(f Frame) bool { return f.isStandard() || f.isProcessClock() })
	switch {
	case len(frames) == 0:
		return Site{Owner: Standard}
	case frames[0].isOurs() && !frames[0].inTest():
		return Site{Owner: Driftlock}
	}
	f, callers := frames[0], libraries(frames[1:])
	p := Site{Function: f.stableName(), symbol: f.Function, Line: f.placeInModule(), Owner: Dependency, InTest: f.inTest()}
	if len(callers) > 0 {
		p.Line += " from " + callers[0].placeInModule()
	}
	outside := slices.IndexFunc(callers, func(other Frame) bool { return other.repository() != f.repository() })
	if f.isUsers() {
		p.Owner = User
	} else if outside >= 0 && !callers[outside].isUsers() {
		p.Owner = Indirect
	}
	return p
}

// placeInModule is place, with the name of a dependency.
func (f Frame) placeInModule() string {
	if f.isUsers() {
		return f.place()
	}
	return path.Base(f.repository()) + "/" + f.place()
}

// fillsCache reports whether the frame locks a mutex only on a cache miss, which depends on earlier runs or the collector.
func (f Frame) fillsCache() bool {
	return f.Function == "sync.(*Once).doSlow" || strings.HasPrefix(f.Function, "unique.")
}

// isProcessClock reports whether the frame is one that reads Process.Clock for its caller.
func (f Frame) isProcessClock() bool {
	method, ok := strings.CutPrefix(f.Function, module+"/sim/internal/driver/bubble.clock.")
	return ok && (method == "Now" || method == "Since" || method == "Until")
}
