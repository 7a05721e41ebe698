package server

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/resp"
)

// This file decides whether a server of a Redis Cluster may execute a command, by the hash slots of its keys.

const (
	slots = 16384

	errCrossSlot resp.Error = "CROSSSLOT Keys in request don't hash to the same slot"
)

// slotOf returns the CRC-16/XMODEM of a key or of its hash tag, modulo the number of slots.
func slotOf(key string) int {
	_, afterBrace, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(afterBrace, "}"); closed && tag != "" {
		key = tag
	}
	const polynomial = 0x1021
	var crc uint16
	for _, b := range []byte(key) {
		crc ^= uint16(b) << 8
		for range 8 {
			carry := crc >> 15
			crc = crc<<1 ^ carry*polynomial
		}
	}
	return int(crc % slots)
}

// route returns the error with which a cluster refuses commands that must run together on this server, or "".
func (srv *Server) route(together ...[]string) resp.Error {
	if !srv.inCluster() {
		return ""
	}
	var keys []string
	for _, args := range together {
		keys = append(keys, routingKeys(args)...)
	}
	switch owner := srv.members[0]; {
	case len(keys) == 0:
	case spansSlots(keys):
		return errCrossSlot
	case owner != srv.machine.Number():
		return resp.Error(fmt.Sprintf("MOVED %d %v", slotOf(keys[0]), endpoint.Address(owner)))
	}
	return ""
}

func spansSlots(keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return slotOf(key) != slotOf(keys[0]) })
}

// route is Server.route for a command of a script. A script without "#!lua" may use keys of any slot that the server has.
func (s *scriptSession) route(args []string) resp.Error {
	switch refusal := s.srv.route(args); {
	case refusal == errCrossSlot:
		return resp.Errorf("Command '%s' in script attempted to access keys that don't hash to the same slot", args[0])
	case refusal != "":
		return resp.Errorf("Script attempted to access a non local key in a cluster node")
	case !s.srv.inCluster() || !s.oneSlot:
		return ""
	}
	keys := slices.Concat(s.usedKeys, routingKeys(args))
	if spansSlots(keys) {
		return resp.Errorf("Script attempted to access keys that do not hash to the same slot")
	}
	s.usedKeys = keys[:min(1, len(keys))]
	return ""
}

// routingKeys returns the keys or sharded channels of a command that lookUp has accepted.
func routingKeys(args []string) (keys []string) {
	switch args[0] { // the syntax of these does not show all their keys
	case "mset", "msetnx":
		for pair := range slices.Chunk(args[1:], 2) {
			keys = append(keys, pair[0])
		}
		return keys
	case "blpop", "brpop", "bzpopmin", "bzpopmax":
		return args[1 : len(args)-1]
	case "xread", "xreadgroup":
		_, rest := xreadGrammar.parse(args[1:])
		if indexOf(rest, "streams") != 0 || len(rest)%2 == 0 {
			return nil
		}
		return rest[1 : 1+len(rest)/2]
	case "zrangestore":
		return args[1:3]
	case "spublish":
		return args[1:2]
	case "ssubscribe", "sunsubscribe":
		return args[1:]
	}
	c := commands[args[0]]
	for i, arg := range args {
		switch word := c.word(i); {
		case word == "key", word == "dest":
			keys = append(keys, arg)
		case word == "numkeys", word == "count" && c.word(i+1) == "source":
			counted, _ := cutKeys(args[i:])
			keys = append(keys, counted...)
		}
	}
	return keys
}
