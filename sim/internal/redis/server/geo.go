package server

import "driftlock/sim/internal/redis/keyspace"

func init() {
	define(keyspace.SortedSet, []row{
		{"geoadd key longitude latitude member ...", writes, mini},
		{"geodist key member member ...", reads, mini},
		{"geopos key ...", reads, mini},
		{"geosearch key from member by radius unit ...", reads, mini},
	})
}
