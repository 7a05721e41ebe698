//go:build !linux

package main

import "os/exec"

// endWithParent does nothing, because it needs the parent-death signal of Linux.
func endWithParent(*exec.Cmd) {}
