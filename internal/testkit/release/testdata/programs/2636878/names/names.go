// Package names uses each name of 2636878 that 1258cc0 lacked, and that is back.
package names

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/redlock/fence"
	"driftlock/redlock/sqlnode"
	"driftlock/sim"
	"driftlock/sim/flawed"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/queue"
	"driftlock/sim/simtest"
)

var (
	_ = clock.WithDeadline
	_ = clock.Foreign
	_ = clock.ParseDuration
	_ = redlock.Every
	_ = (*redlock.Kind).String
	_ = (*fence.Guard).Admit
	_ = (*fence.Guard).Highest
	_ = sim.FaultsOf
	_ = sim.FirstDifference
	_ = sim.Shrink
	_ = sim.Options
	_ sim.Factor
	_ = (*sim.Factor).String
	_ = sim.ParseFactor
	_ = sim.ParseFrom
	_ = sim.A1
	_ = sim.A2
	_ = sim.A3
	_ = sim.A4
	_ = sim.A5
	_ = sim.A6
	_ = sim.Answered
	_ = sim.Asked
	_ sim.Assumption
	_ sim.Block
	_ sim.BlockEnd
	_ = sim.Boot
	_ sim.Break
	_ sim.Client
	_ sim.Clock
	_ = sim.Deleted
	_ = sim.Draw
	_ sim.Drawer
	_ = sim.Dropped
	_ = sim.Ended
	_ = sim.ErrEnded
	_ = sim.ErrLeft
	_ = sim.ErrStale
	_ = sim.ErrStuck
	_ = sim.ErrTooLong
	_ sim.Event
	_ sim.EventKind
	_ = sim.Executed
	_ sim.Expect
	_ = sim.Expired
	_ = sim.Extended
	_ sim.Fault
	_ = sim.Faulted
	_ = sim.Fenced
	_ = sim.FindSpace
	_ = sim.Forgotten
	_ = sim.Freed
	_ = sim.GaveUp
	_ = sim.Granted
	_ sim.Hash
	_ = sim.Healed
	_ = sim.Heard
	_ = sim.Holds
	_ = sim.I1
	_ = sim.I2
	_ = sim.I3
	_ = sim.I4
	_ = sim.I5
	_ = sim.I6
	_ = sim.I7
	_ sim.Keys
	_ sim.Lease
	_ sim.Live
	_ sim.Lives
	_ sim.Lock
	_ = sim.Lost
	_ = sim.LostOnWay
	_ = sim.Monotonic
	_ sim.Node
	_ = sim.Noted
	_ = sim.OnPanic
	_ = sim.Over
	_ sim.Panic
	_ = sim.Parse
	_ sim.Protocol
	_ = sim.Read
	_ = sim.Refused
	_ = sim.RefusedByHost
	_ = sim.Released
	_ = sim.Releasing
	_ sim.Resource
	_ sim.ResourceConfig
	_ sim.Retry
	_ = sim.Sent
	_ = sim.Slept
	_ = sim.Spaces
	_ = sim.Started
	_ sim.Step
	_ = sim.Stored
	_ sim.Text
	_ = sim.Unextended
	_ = sim.Version
	_ = sim.Wall
	_ = sim.Wanted
	_ = sim.Wrote
	_ flawed.Flaw
	_ = (*sim.History).Events
	_ network.Fate
	_ = network.Sorted
	_ node.QuarantineOn
	_ = node.OnBoot
	_ = node.OnWall
	_ = node.OpExtendOrSet
	_ = node.OpSetForGood
	_ = node.Prolongs
	_ = node.Word
	_ = (*queue.Queue).Next
	_ = (*sim.Invariant).Word
	_ = simtest.Bubble
	_ = (*sim.Space).String
	_ = redlock.WithRenewInterval
	_ = redlock.WithRunIDCheck
	_ = fence.Handler
	_ = fence.Header
	_ = fence.SetHeader
	_ = fence.FromHeader
	_ = fence.Refuse
	_ = (*sqlnode.Node).RunID
	_ = (*sqlnode.Node).Tidy
)
