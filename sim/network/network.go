// Package network describes the simulated network: how long messages take, which of them are lost, and which machines
// cannot reach each other.
//
// Most tests leave the network to a sim.Space, and bound it with the methods Latency and Loss. Import this package to
// build a scenario by hand. Its field Network is a [Config]:
//
//	sc := scenario.Plain(2, 3) // clients c1 and c2; servers A, B and C
//
//	// Replies take from 1 to 20 ms, and 1% of them are lost.
//	const ms = clock.Duration(time.Millisecond)
//	sc.Network.Reply = network.Path{
//		Delay:   network.Delay{Law: network.Uniform, Min: 1 * ms, Max: 20 * ms},
//		LossPPM: 10_000,
//	}
//
//	// For the first 500 ms, c1 cannot reach A or B. This adds a Cut to sc.Network.
//	sc.Partition([]string{"c1"}, []string{"A", "B"}, 0, 500*time.Millisecond)
//
// # Index by task
//
//   - Set the latency and loss in one direction: [Path], [Delay], [Law].
//   - Partition the network: [Cut].
//   - Delay, drop or duplicate one particular message: [Rule].
//   - Validate a configuration: [Config.Check].
//   - Use the model without the simulator, as in a fake transport: [New], then [Network.Send], which returns the
//     [Delivery] of a [Message]. The example "Transport" runs the real lock in this way.
//
// # Determinism
//
// The random choices for a message depend only on the seed, the two machines and the message's number. So if you
// change a scenario in one place, the messages elsewhere still take the same time.
package network

import "driftlock/clock"

// A Config describes the network of a scenario. Clients send requests to nodes, and nodes
// send replies to clients. Between two clients, the one that has dialled sends the requests.
type Config struct {
	Request Path            `json:"request"`
	Reply   Path            `json:"reply"`
	Paths   map[string]Path `json:"paths,omitempty"` // exceptions, such as "c1>A" or "A>c1"
	Cuts    []Cut           `json:"cuts,omitempty"`
	Rules   []Rule          `json:"rules,omitempty"`

	// From QuietFrom on, nothing happens by chance: no message is lost or slow, and each
	// takes the shortest delay of its path. Cuts and rules still apply. 0 means never.
	QuietFrom clock.Duration `json:"quiet_from,omitzero"`
}

// A Path describes one direction between a client and a node.
type Path struct {
	Delay   Delay          `json:"delay"`
	LossPPM int            `json:"loss_ppm,omitzero"` // how many of a million messages are lost
	LossFor clock.Duration `json:"loss_for,omitzero"` // after a loss, all messages are lost for this long
	SlowPPM int            `json:"slow_ppm,omitzero"` // how many of a million messages are slow
	SlowBy  clock.Duration `json:"slow_by,omitzero"`  // the extra delay of a slow message
	SlowFor clock.Duration `json:"slow_for,omitzero"` // after a slow message, all are slow for this long
}

// A Cut separates the machines in From from those in To.
type Cut struct {
	From   []string       `json:"from"`
	To     []string       `json:"to"`
	At     clock.Duration `json:"at,omitzero"`
	For    clock.Duration `json:"for,omitzero"`     // 0: until the end
	OneWay bool           `json:"one_way,omitzero"` // messages from To to From still arrive
	Refuse bool           `json:"refuse,omitzero"`  // clients learn that their requests failed
}

// A Rule changes single messages, such as the 3rd request from c1 to C. An empty name stands
// for every machine.
type Rule struct {
	From  string         `json:"from,omitzero"`
	To    string         `json:"to,omitzero"`
	Nth   int            `json:"nth,omitzero"`  // counts from 1; 0: every message
	Late  clock.Duration `json:"late,omitzero"` // the extra delay
	Drop  bool           `json:"drop,omitzero"`
	Twice bool           `json:"twice,omitzero"` // a copy arrives later, as if the network had sent it again
}
