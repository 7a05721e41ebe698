//go:build !linux

package testkit

import "os/exec"

// StartChild starts cmd. Only Linux can end a process together with its parent.
func StartChild(cmd *exec.Cmd) error { return cmd.Start() }
