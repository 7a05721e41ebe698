package bubble

import "driftlock/sim/internal/service/serving"

// A Protocol executes the requests of one server's connections. Package simredis has the protocol of Redis.
//
//	// Split returns how many bytes at the beginning of b are whole requests, whether these only
//	// prepare the connection, and a text about them for the history.
//	Split(b []byte) (n int, setup bool, text string)
//
//	// Serve executes whole requests and returns the answers.
//	Serve(k *Keys, b []byte) []byte
type Protocol = serving.Protocol

// Keys gives a Protocol access to a server's keys while it executes a message.
//
//	Wall() int64                                         // the server's wall clock, in nanoseconds
//	Get(key string) (value string, when int64, ok bool)  // when: the millisecond at which the key expires
//	Mine(key string) bool                                // whether this client has set the key
//	Do(req *redlock.Request) redlock.Reply               // after an OpAcquire, the verdict follows the key
type Keys = serving.Keys
