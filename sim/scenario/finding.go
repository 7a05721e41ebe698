package scenario

const (
	StuckAction   = "stuck-action"
	StuckCall     = "stuck-call"
	SilentWait    = "silent-wait"
	GoroutineLeak = "goroutine-leak"
	RetryStorm    = "retry-storm"
	ForeignDelete = "foreign-delete"
	StopsWorking  = "stops-working"
)

// Findings returns them all.
func Findings() []string {
	return []string{StuckAction, StuckCall, SilentWait, GoroutineLeak, RetryStorm, ForeignDelete, StopsWorking}
}
