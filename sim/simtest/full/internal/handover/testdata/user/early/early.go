// Package early is initialized before the handover, and leaves the folder of the test.
package early

import "os"

func init() { os.Chdir("..") }
