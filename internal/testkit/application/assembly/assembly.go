// Package assembly cannot be prepared, because it has a file of assembly.
package assembly

// Count stays shared.
var Count = 1
