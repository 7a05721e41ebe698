// Package leases draws leases whose drift margin is known by arithmetic, and holds the margin that the search measures
// against that. So the search cannot be tuned to examples. It has only tests.
package leases
