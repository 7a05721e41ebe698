// Package topology says how clients reach the simulated servers: which Redis servers form a Redis Cluster, and which further
// addresses simtest.Addresses and simtest.LoadBalancer give to servers and hosts.
package topology

import (
	"fmt"
	"slices"
)

// Hint follows a standalone server's refusal of CLUSTER in the history, and so in traces and reports. The client does
// not get it, because code compares the text of that error to tell what it is connected to.
const Hint = " (a Cluster client needs the option simtest.RedisCluster())"

// A Cluster has the names of its servers. The first has all slots. Without names, it has all servers of a scenario.
type Cluster []string

// Members returns the indexes in servers of the cluster that has one of them, or nil if that server is standalone.
func Members(clusters []Cluster, servers []string, server int) (members []int, err error) {
	taken := map[string]bool{}
	for _, names := range clusters {
		if len(names) == 0 {
			names = servers
		}
		var indexes []int
		for _, name := range names {
			i := slices.Index(servers, name)
			if i < 0 {
				return nil, fmt.Errorf("the scenario has no server %q, only %q; Space.Nodes sets their number", name, servers)
			}
			if taken[name] {
				return nil, fmt.Errorf("server %s is named twice, but can be in only one cluster", name)
			}
			taken[name] = true
			indexes = append(indexes, i)
		}
		if slices.Contains(indexes, server) {
			members = indexes
		}
	}
	return members, nil
}
