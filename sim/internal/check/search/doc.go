// Package search chooses the scenarios of a test, hands them to a judge, and adds their runs to the coverage. [Search.Run] shows
// its phases in order, and a [Budget] says how long each is. Package aim plans the aimed runs.
package search
