//go:build databases

package workloads

import (
	mysql0dfaf381 "driftlock/stored/workloads/0dfaf381/mysql"
	postgres295bd392 "driftlock/stored/workloads/295bd392/postgres"
	tickets295bd392 "driftlock/stored/workloads/295bd392/tickets"
	postgres3d8ad19f "driftlock/stored/workloads/3d8ad19f/postgres"
)

func init() {
	testsByFolder["0dfaf381/mysql"] = mysql0dfaf381.Tests
	testsByFolder["295bd392/postgres"] = postgres295bd392.Tests
	testsByFolder["295bd392/tickets"] = tickets295bd392.Tests
	testsByFolder["3d8ad19f/postgres"] = postgres3d8ad19f.Tests
}
