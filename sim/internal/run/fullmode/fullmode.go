// Package fullmode tells the search whether a test binary imports sim/simtest/full. Only the init function of that package
// writes the variables.
package fullmode

// Import is the line that messages recommend to a test without machines.
const Import = `import _ "driftlock/sim/simtest/full"`

var (
	// IsOn is true in a test binary with the import.
	IsOn bool

	// Refusal says why such a binary has no machines, and which command provides them. While it is set, no workload may
	// run, because it would dial for real.
	Refusal error
)
