// Package release tests that what worked with a release still works: exported names, programs, command lines,
// JSON, files, and what the lock stores in Redis and SQL. Correct tests must still pass, also with DRIFTLOCK_STRICT=1 or all,
// and saved failures must still fail. It has only tests.
//
// A release is a commit, whose source the tests take from git. To add one, append it to releases, and keep
// programs and files of it in testdata/programs/COMMIT and testdata/files/COMMIT. Add the correct tests of its
// examples to examples_test.go, and keep the failures that the others save in testdata/failures/COMMIT. Never edit
// what is kept, except for a go.mod. Then empty testdata/exports.txt, and give the release a row
// in docs/upgrading.md.
//
// The tests of a kept program go into its folder tests. With a file strict_test.go they also run under DRIFTLOCK_STRICT=1,
// and with a file full_gate_test.go under DRIFTLOCK_STRICT=all. With a file replay_test.go, each TestUnfixed must
// fail. Saved scenarios go into its testdata/driftlock, and the fail
// files of rapid into testdata/failfiles/TEST, because git ignores testdata/rapid. Scenarios with the draws of a property go
// into testdata/draws, and tests that import simtest/full into tests/imported.
//
// Give new programs a module of their own: the simulator takes code below driftlock/internal for its own, and does not
// preempt it.
package release
