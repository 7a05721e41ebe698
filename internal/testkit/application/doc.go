// Package application tests simtest.OwnVariables as a user's module meets it: with packages of its own, a dependency
// that caches its clients, and Prometheus. So its path is not below Driftlock's. Run it with "go tool replay test".
package application
