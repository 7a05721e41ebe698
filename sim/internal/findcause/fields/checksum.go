package fields

import (
	"crypto/sha256"
	"fmt"

	"driftlock/sim/scenario"
)

// Checksum returns eight hexadecimal digits that change if any field that decides a run changes.
func Checksum(sc scenario.Scenario) string {
	deciding := scenario.Scenario{
		Seed: sc.Seed, Until: sc.Until, Grace: sc.Grace, Date: sc.Date, Lock: sc.Lock, Nodes: sc.Nodes, Clients: sc.Clients,
		Resources: sc.Resources, Network: sc.Network, Faults: sc.Faults, Aimed: sc.Aimed, Inputs: sc.Inputs.WithoutTexts(),
		Service: sc.Service, Sweep: sc.Sweep, Live: sc.Live,
	}
	return fmt.Sprintf("%.4x", sha256.Sum256(deciding.AppendJSON(nil)))
}

// IsEdited reports whether a test has saved a scenario, and an editor or --set has changed it since. It is false for a
// file that has no checksum.
func IsEdited(sc scenario.Scenario) bool {
	return sc.SavedWith.File != "" && sc.SavedWith.File != Checksum(sc)
}
