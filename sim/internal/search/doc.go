// Package search chooses the scenarios of a test, hands them to a judge, and adds their runs to the coverage. [Search.Failures]
// is its entry, phases.run has its phases in order, and a [Budget] says how long each is. Package aim plans the aimed runs.
//
// An aimed run reaches the judge through lab.Try, and a random scenario through [Search.Seed]. Both ask isNewFailure whether
// the run needs a report, and phases.found then yields it.
package search
