package scenario

import "driftlock/sim/internal/base/fault"

// The kinds of a [Fault]. All but Blackout are also classes of faults, for the methods With and Without of sim.Space. The
// constants have no type, so they mix with strings.
const (
	Pause       = fault.Pause    // a machine does nothing for a while, but its clocks go on
	Suspend     = fault.Suspend  // a client pauses, and its monotonic clock stops too
	Blackout    = fault.Blackout // a virtual machine pauses, and all its clocks stop too
	Crash       = fault.Crash    // a machine goes down; as a class, only a server does: see Death
	Shutdown    = fault.Shutdown // a client is asked to stop
	Reset       = fault.Reset    // the connections of a client are reset
	ClockStep   = fault.Step     // a wall clock jumps
	ClockRate   = fault.Rate     // the clocks of a machine run fast or slow for a while
	ClockFreeze = fault.Freeze   // a wall clock stops for a while
	Evict       = fault.Evict    // a server drops a key
	Flush       = fault.Flush    // a server drops all keys
	Failover    = fault.Failover // a replica that is behind replaces a server
	Loading     = fault.Loading  // a server answers LOADING for a while
	ReadOnly    = fault.ReadOnly // a server answers READONLY for a while
	OOM         = fault.OOM      // a server answers OOM for a while
)

// The other classes of faults, for the methods With and Without of sim.Space. They are not kinds of a [Fault].
const (
	Delay            = "delay"                // messages take time
	Loss             = "loss"                 // messages are lost at random
	Slow             = "slow"                 // all messages are late for a while
	Message          = "message"              // single messages are late, lost or doubled
	Partition        = "partition"            // machines can't reach each other for a while
	Cut              = "cut"                  // clients can reach only just enough servers
	Silence          = fault.Silence          // a connection stays open, but carries no more data
	ClockOffset      = "offset"               // the clocks of the machines disagree at the start
	ClockTick        = fault.Tick             // two readings of a clock differ within one instant
	Preempt          = fault.Preempt          // a goroutine is preempted
	Death            = "death"                // a client crashes
	Restart          = "restart"              // a client starts again
	Alias            = "alias"                // one server is configured twice
	LateCommit       = fault.LateCommit       // a database commits late
	StatementTimeout = fault.StatementTimeout // a statement of PostgreSQL times out
	Fence            = "fence"                // a client writes after it has lost the lock
	Exit             = "exit"                 // a program ends right after its last call
)
