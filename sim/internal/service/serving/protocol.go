package serving

import (
	"driftlock/redlock"
	"driftlock/sim/internal/run/endpoint"
)

// A Protocol executes the requests of one server's connections. That of Redis is in package
// redis/server, and protocol.New returns it.
type Protocol interface {
	// Split returns how many bytes at the beginning of b are whole requests, whether these only
	// prepare the connection, and a text about them for the history.
	Split(b []byte) (n int, setup bool, text string)

	// Serve executes whole requests and returns the answers.
	Serve(k *Keys, b []byte) []byte
}

// Keys gives a Protocol access to a server's keys while it executes a message.
type Keys struct {
	peer *Peer
}

// Wall returns what the server's wall clock shows, in nanoseconds.
func (k *Keys) Wall() int64 { return k.peer.machine.Wall() }

// Get returns the value of a key, and when it expires, in whole milliseconds of the wall clock.
// A time of lockop.Forever or more means never.
func (k *Keys) Get(key string) (value string, when int64, ok bool) {
	return k.peer.machine.Store().Holder(k.Wall(), key)
}

// Do executes a request. If it sets a key with a TTL, and only if the key is free, the key
// counts as a lock. From then on the verdict follows it.
func (k *Keys) Do(req *redlock.Request) (reply redlock.Reply) { return k.peer.Do(req) }

// Conn returns the connection that the message came over. Its methods are for package simredis, and may change.
func (k *Keys) Conn() endpoint.Conn { return k.peer }
