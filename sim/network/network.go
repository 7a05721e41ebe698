// Package network decides when a message arrives, and whether it does. What chance does to
// a message depends only on the seed and on the message's number. So a scenario can change
// in one place, and the messages elsewhere still take the same time.
//
// A test imports it to describe the latency and loss of a scenario that it builds itself.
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
