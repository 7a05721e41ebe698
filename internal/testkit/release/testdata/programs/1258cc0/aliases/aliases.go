// Package aliases uses the members of each type for which package sim has an alias.
package aliases

import "driftlock/sim"

func _(x *sim.Scenario) {
	_ = x.Version
	_ = x.Name
	_ = x.About
	_ = x.Source
	_ = x.Claim
	_ = x.Seed
	_ = x.Until
	_ = x.Grace
	_ = x.Lock
	_ = x.Nodes
	_ = x.Clients
	_ = x.Resources
	_ = x.Network
	_ = x.Faults
	_ = x.Live
	_ = x.Expect
	_ = x.Remedies
	_ = x.AppendJSON
	_ = x.Check
	_ = x.ClockOf
	_ = x.Clone
	_ = x.During
	_ = x.Last
	_ = x.Machines
	_ = x.Place
	_ = x.Server
	_ = x.Size
	_ = x.TTLs
	_ = x.With
}

func _(x *sim.Invariant) {
}

func _(x *sim.Space) {
	_ = x.About
	_ = x.Calm
	_ = x.Check
	_ = x.Clients
	_ = x.Factor
	_ = x.Fewest
	_ = x.Fit
	_ = x.Name
	_ = x.Nodes
	_ = x.TTL
	_ = x.Without
	_ = x.Withstood
}

func _(x *sim.Process) {
	_ = x.Cleanup
	_ = x.Client
	_ = x.Clock
	_ = x.Context
	_ = x.Drops
	_ = x.Fatalf
	_ = x.Fence
	_ = x.Go
	_ = x.Holds
	_ = x.Lock
	_ = x.Logf
	_ = x.Name
	_ = x.Nodes
	_ = x.Rand
	_ = x.Resource
	_ = x.Scenario
	_ = x.Shared
	_ = x.Sleep
	_ = x.Transport
	_ = x.TrueTime
	_ = x.Witness
}

func _(x *sim.History) {
	_ = x.Scenario
	_ = x.All
	_ = x.Texts
	_ = x.End
	_ = x.Closed
	_ = x.Most
	_ = x.Full
	_ = x.Add
	_ = x.Event
	_ = x.Hash
	_ = x.Len
	_ = x.Number
	_ = x.Reset
	_ = x.Text
}

func _(x *sim.Verdict) {
	_ = x.Hash
	_ = x.Leases
	_ = x.Violations
	_ = x.Blocks
	_ = x.TTLs
	_ = x.Unmet
	_ = x.Warnings
	_ = x.Broken
	_ = x.Bugs
	_ = x.Err
	_ = x.Gap
	_ = x.IsExcused
	_ = x.Keepers
	_ = x.Margin
	_ = x.Mismatch
	_ = x.OK
	_ = x.Worst
}

func _(x *sim.Violation) {
	_ = x.Invariant
	_ = x.At
	_ = x.Key
	_ = x.Lease
	_ = x.Other
	_ = x.Margin
	_ = x.Excused
	_ = x.Text
	_ = x.End
}

func _(x *sim.Runner) {
	_ = x.Check
}

func _(x *sim.Search) {
	_ = x.Space
	_ = x.First
	_ = x.Seeds
	_ = x.Jobs
	_ = x.Bugs
	_ = x.On
	_ = x.Run
}
