// Package stored tests that what a release has stored still opens: scenarios, saved failures, histories, records and
// measurements, and the keys, token strings and tables of the lock. It has only tests:
//
//	go test -short               everything but SQLite, PostgreSQL and MySQL
//	go test -run SharedRedis     old and new processes share a lock on a real Redis
//	go test -run Saved/59fd829a  the failures that one release has saved
//
// The folder testdata/files/COMMIT has files that a release has written, and workloads/COMMIT has buggy tests with the
// failures that they saved. Never edit a kept file. Edit a workload as today's API needs, but keep its bug.
//
// When a release adds to a format, let it write a file that has the addition, and keep that. For a saved failure, run a kept
// workload with that release, and put the file below testdata/files/COMMIT/failures. Then make the release the last of
// releases in stores_test.go.
//
// The module's path is not below driftlock/internal, because the simulator takes such code for its own, and does not
// preempt it.
package stored
