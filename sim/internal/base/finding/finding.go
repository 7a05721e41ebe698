// Package finding names what a single run can show to be wrong although no invariant is violated. Each is a warning, and fails
// the run in strict mode. A saved scenario has the name, so none may change.
package finding

const (
	StuckAction   = "stuck-action"
	StuckCall     = "stuck-call"
	GoroutineLeak = "goroutine-leak"
	RetryStorm    = "retry-storm"
	ForeignDelete = "foreign-delete"
	StopsWorking  = "stops-working"
)

// Names returns them all.
func Names() []string {
	return []string{StuckAction, StuckCall, GoroutineLeak, RetryStorm, ForeignDelete, StopsWorking}
}
