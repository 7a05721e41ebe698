// Package libraries tests code that uses well-known libraries, all unmodified, on simulated machines:
//
//	go tool replay test ./...
//
// Each library has a correct use, which passes, and a misuse, which is found. To read the report of one:
//
//	FAIL=1 go tool replay test -run TestGocronMisuse -rapid.checks=2000 -rapid.seed=1 -rapid.nofailfile
package libraries
