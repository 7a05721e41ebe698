// Package early is initialized before the handover, and leaves the folder of the test.
package early

import "os"

func init() {
	os.Chdir("..")
	if os.Getenv("EDIT") != "" { // as an editor that saves a file between the two builds
		os.WriteFile("v1/dependency.go", []byte(`package dependency; const Version = "edited"`), 0o666)
	}
}
