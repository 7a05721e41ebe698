package job

import (
	"errors"
	"fmt"
)

// A CheckPlan names a call of simtest.Check.
type CheckPlan struct {
	Package string `json:"package"`
	Test    string `json:"test"`
	Call    int    `json:"call"` // which of its test, from 1
}

// Kind implements Plan.
func (CheckPlan) Kind() Kind { return Check }

// Check implements Plan.
func (p CheckPlan) Check() error {
	if p.Test == "" || p.Call < 1 {
		return errors.New("it names no test")
	}
	return nil
}

// Command implements Plan.
func (p CheckPlan) Command() string {
	if p.Call > 1 {
		return fmt.Sprintf("%s %s, call %d of Check", p.Package, p.Test, p.Call)
	}
	return p.Package + " " + p.Test
}
