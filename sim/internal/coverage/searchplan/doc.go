// Package searchplan lists all that an aimed search has set out to do, and how each entry has ended: tried, measured, or
// skipped with a reason. It has no prose. Package coverage words the summary of a pass from it.
package searchplan
