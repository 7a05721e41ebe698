// Package repotest tests the repository as a whole: its manual, its installation, its layout, the recorded hashes of
// the simulator, and that tests notice planted bugs. It has only tests, which run in the repository's root.
package repotest
