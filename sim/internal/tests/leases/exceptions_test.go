package leases

import "driftlock/sim/internal/check/coverage/ledger"

// exceptions has each lease that the search cannot measure, by the name of its subtest and its own name, with the reason.
var exceptions = map[string]ledger.Reason{
	"TestMarginIsTheArithmetic/host/287 import":       ledger.NoDeadline,
	"TestMarginIsTheArithmetic/host/332 import":       ledger.EndsEarly,
	"TestMarginIsTheArithmetic/host/392 import":       ledger.EndsEarly,
	"TestMarginIsTheArithmetic/host/437 import":       ledger.Retries,
	"TestMarginIsTheArithmetic/key/235 export":        ledger.NoDeadline,
	"TestMarginIsTheArithmetic/key/490 import":        ledger.EndsEarly,
	"TestMarginIsTheArithmetic/peers/168 export":      ledger.NoDeadline,
	"TestMarginIsTheArithmetic/peers/198 import":      ledger.EndsEarly,
	"TestMarginIsTheArithmetic/peers/288 export":      ledger.EndsEarly,
	"TestMarginIsTheArithmetic/sorted_set/336 import": ledger.NoDeadline,
	"TestMarginIsTheArithmetic/table/114 export":      ledger.NoDeadline,
	"TestMarginIsTheArithmetic/table/259 import":      ledger.NoDeadline,
	"TestMarginIsTheArithmetic/table/419 import":      ledger.NothingExcludes,
	"TestMarginOfEachForm/15 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/23 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/36 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/37 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/50 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/67 export":                  ledger.NoDeadline,
	"TestMarginOfEachForm/79 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/100 export":                 ledger.NotByClient,
}
