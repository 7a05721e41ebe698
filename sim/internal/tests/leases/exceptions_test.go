package leases

import (
	"time"

	"driftlock/sim/internal/coverage/searchplan"
)

// exceptions has each lease that the search cannot measure, by the name of its subtest and its own name, with the reason.
var exceptions = map[string]searchplan.Reason{
	"TestMarginIsTheArithmetic/host/287 import":       searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/host/392 import":       searchplan.EndsEarly,
	"TestMarginIsTheArithmetic/host/437 import":       searchplan.Retries,
	"TestMarginIsTheArithmetic/key/235 export":        searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/peers/168 export":      searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/peers/198 import":      searchplan.EndsEarly,
	"TestMarginIsTheArithmetic/sorted_set/336 import": searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/table/114 export":      searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/table/259 import":      searchplan.NoDeadline,
	"TestMarginIsTheArithmetic/table/419 import":      searchplan.NothingExcludes,
	"TestMarginOfAJob/47 export":                      searchplan.Varies,
	"TestMarginOfEachForm/15 export":                  searchplan.NotByClient,
	"TestMarginOfEachForm/23 export":                  searchplan.NotByClient,
	"TestMarginOfEachForm/36 export":                  searchplan.WaitsForUser,
	"TestMarginOfEachForm/37 export":                  searchplan.WaitsForUser,
	"TestMarginOfEachForm/50 export":                  searchplan.NotByClient,
	"TestMarginOfEachForm/67 export":                  searchplan.NoDeadline,
	"TestMarginOfEachForm/79 export":                  searchplan.WaitsForUser,
	"TestMarginOfEachForm/100 export":                 searchplan.NotByClient,
	"TestMarginOfEachForm/105 mail":                   searchplan.OutOfRuns,
	"TestMarginOfEachForm/105 sync":                   searchplan.OutOfRuns,
}

// tooLarge has each lease whose measured margin exceeds the arithmetic, with the difference. The section "When the margin
// is too large" of docs/reference/search.md must name its cause.
var tooLarge = map[string]time.Duration{}
