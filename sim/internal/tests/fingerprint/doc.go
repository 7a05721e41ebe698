// Package fingerprint has only a test, which pins the search. It calls simtest.Check as a user does. For each of some
// workloads, testdata has a hash of each scenario that the search and the diagnosis try, the search plan, the verdict, the
// reports and the saved files. A change that only moves code must leave those files alone.
//
// After a change of the search, this rewrites the files of both drivers. Their diff then shows what the change has done:
//
//	bash .ci/record sim/internal/tests/fingerprint
package fingerprint
