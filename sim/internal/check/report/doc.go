// Package report words a failed run: its headline, the rows of its report, its trace, and what its saved file says.
// It cannot start a run. The cause and the advice come from package diagnosis.
package report
