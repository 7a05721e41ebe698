// Package fullmode has what the search must know about the import of sim/simtest/full.
package fullmode

// Import is the line that messages recommend to a test without machines.
const Import = `import _ "driftlock/sim/simtest/full"`

// Refusal says why a test binary with the import has no machines, and which command provides them. While it is set, no
// workload may run, because it would dial for real. Only the init function of package full writes it.
var Refusal error
