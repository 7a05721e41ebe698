package diagnosis

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/history"
)

// limitsMet returns the limits of the simulator that a run has met and outlived. If a failure needs no fault, they may be
// its cause, so the report must not say that the code is wrong.
func limitsMet(o *outcome.Outcome) (causes []string) {
	const met = "no fault was needed, but the code met a limit of the simulator: "
	if client := o.Notes.WantedDescriptor; client != "" {
		causes = append(causes, met+client+" asked for the File of a socket, and simulated sockets have no descriptor")
	}
	if lacksCluster(o) {
		causes = append(causes, "Redis refused CLUSTER, and got no command with a key"+topology.Hint)
	}
	for _, path := range slices.Sorted(maps.Keys(o.Notes.Paths)) {
		if use := o.Notes.Paths[path]; use.IsWritten && len(use.Machines) > 1 {
			return append(causes, fmt.Sprintf(met+"%s and %s both used %q, because all machines share one disk",
				use.Machines[0], use.Machines[1], filepath.Base(path)))
		}
	}
	return causes
}

// lacksCluster reports whether the code has stopped at the refusal of CLUSTER. rueidis asks every server, and goes on.
func lacksCluster(o *outcome.Outcome) bool {
	isRefused := func(c history.Call) bool { return strings.Contains(c.Reply, topology.Hint) }
	hasKey := func(c history.Call) bool { return c.IsCommand() && c.Key != "" }
	return o.History != nil && slices.ContainsFunc(o.History.Calls, isRefused) && !slices.ContainsFunc(o.History.Calls, hasKey)
}
