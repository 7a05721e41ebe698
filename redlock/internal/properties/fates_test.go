package properties

import (
	"context"
	"errors"

	"driftlock/redlock"
)

// A fate is what becomes of one participant. A property draws one for each, and checks the others too.
type fate string

const (
	succeeds  fate = "succeeds"
	fails     fate = "fails"
	panics    fate = "panics"
	losesLock fate = "loses the lock"
	givesUp   fate = "gives up" // the property cancels its context with errGaveUp; work that has begun still succeeds
)

var (
	errWorkFailed = errors.New("the work has failed")
	errPanicked   = errors.New("the call has panicked")
	errGaveUp     = errors.New("the caller has given up")
)

// endWork is the last step of work that holds the key "k".
func (f fate) endWork(ctx context.Context, lock redlock.Locker, token redlock.Token) error {
	switch f {
	case fails:
		return errWorkFailed
	case panics:
		panic(errWorkFailed)
	case losesLock:
		lock.Release(ctx, "k", token)
	}
	return nil
}

// result returns the error that catch must give for a call whose work has met the fate.
func (f fate) result() error {
	return map[fate]error{fails: errWorkFailed, panics: errPanicked, losesLock: redlock.ErrLockLost}[f]
}

// catch returns the error of call, or errPanicked if call panics with errWorkFailed.
func catch(call func() error) (err error) {
	defer func() {
		if value := recover(); value == errWorkFailed {
			err = errPanicked
		} else if value != nil {
			panic(value)
		}
	}()
	return call()
}
