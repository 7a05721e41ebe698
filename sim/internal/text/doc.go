// Package text has no code. Its folders choose and word what several reports tell people:
//
//	story      a run as text: the violation, who held the lock when, and the trace
//	page       a run as a page for the browser
//	web        the frame, the style and the scripts that all pages share
//	moment     the state of a run at one step or time
//	delays     the late messages and timeouts of a lock, for which a history has no events
//
// A package belongs here if the reports of more than one of check, sweep and replay use it.
package text
