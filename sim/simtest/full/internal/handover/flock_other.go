//go:build !linux && !darwin

package handover

import "os"

// flock locks nothing, because Run refuses these systems before it builds.
func flock(*os.File) bool { return true }
