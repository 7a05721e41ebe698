// Package libraries tests code that uses well-known libraries, all unmodified, on simulated machines:
//
//	go tool replay test ./...
//
// Each test has a correct use, which passes, and a misuse, which is found. To read the report of one:
//
//	MISUSE=1 go tool replay test -run TestGocron . -rapid.nofailfile
package libraries
