// Package report words a failed run: its headline, the rows of its report, its trace, and what its saved file says.
// It cannot start a run. The cause and the advice come from package advise.
//
// Its folders have what the reports of tests, sweeps and the command replay share:
//
//	story     a run as text: the violation, who held the lock when, and the trace
//	page      a run as a page for the browser
//	web       the frame, the style and the scripts that all pages share
//	moment    the state of a run at one step or time
//	delays    the late messages and timeouts of a lock, for which a history has no events
//	progress  the lines that a long search prints
package report
