// Package probe has a test that prints how it was built. It does without the simulator, so that it compiles quickly.
package probe

import "example.invalid/dependency"

var stamp, tag = "none", "none"

func version() string { return dependency.Version }
