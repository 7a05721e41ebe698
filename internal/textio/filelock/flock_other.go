//go:build !linux && !darwin

package filelock

import "os"

// flock locks nothing on other systems.
func flock(*os.File) bool { return true }
