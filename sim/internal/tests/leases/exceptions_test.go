package leases

import (
	"time"

	"driftlock/sim/internal/check/coverage/ledger"
)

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
	"TestMarginOfAJob/26 export":                      ledger.Varies,
	"TestMarginOfAJob/32 export":                      ledger.EndsEarly,
	"TestMarginOfAJob/62 export":                      ledger.Retries,
	"TestMarginOfAJob/68 export":                      ledger.EndsEarly,
	"TestMarginOfAJob/71 export":                      ledger.EndsEarly,
	"TestMarginOfAJob/74 export":                      ledger.Retries,
	"TestMarginOfAJob/78 export":                      ledger.Retries,
	"TestMarginOfEachForm/15 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/23 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/36 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/37 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/50 export":                  ledger.NotByClient,
	"TestMarginOfEachForm/67 export":                  ledger.NoDeadline,
	"TestMarginOfEachForm/79 export":                  ledger.WaitsForUser,
	"TestMarginOfEachForm/100 export":                 ledger.NotByClient,
}

// tooLarge has each lease whose measured margin exceeds the arithmetic, with the difference. The section "When the margin
// is too large" of docs/reference/search.md must name its cause.
var tooLarge = map[string]time.Duration{
	"TestMarginOfAJob/59 export": 70 * time.Millisecond, // its renewals and its other requests are all POSTs to one host
}
