package scenario

const (
	StuckAction   = "stuck-action"
	StuckCall     = "stuck-call"
	GoroutineLeak = "goroutine-leak"
	RetryStorm    = "retry-storm"
	ForeignDelete = "foreign-delete"
	StopsWorking  = "stops-working"
)

// Findings returns them all.
func Findings() []string {
	return []string{StuckAction, StuckCall, GoroutineLeak, RetryStorm, ForeignDelete, StopsWorking}
}
