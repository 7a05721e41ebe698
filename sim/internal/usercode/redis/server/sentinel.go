package server

import (
	"strconv"
	"strings"

	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

func init() {
	define(keyspace.None, []row{{"sentinel subcommand ...", notInScripts, (*session).sentinel}})
}

// sentinel answers as the only sentinel of this server, which is the master of any name and has no replicas.
func (s *session) sentinel(args []string) resp.Value {
	ip, port := ipOf(s.srv.machine.Number()), strconv.Itoa(endpoint.Port)
	subcommand := strings.ToLower(args[1])
	var reply resp.Value
	switch subcommand {
	case "get-master-addr-by-name":
		reply = resp.Bulks(ip, port)
	case "sentinels", "replicas", "slaves":
		reply = resp.Array{}
	case "ckquorum":
		reply = resp.Status("OK 1 usable Sentinels. Quorum and failover authorization can be reached")
	case "master":
		reply = resp.Map(resp.Bulks(
			"name", args[len(args)-1], "ip", ip, "port", port, "flags", "master", "role-reported", "master",
			"config-epoch", "0", "num-slaves", "0", "num-other-sentinels", "0", "quorum", "1",
		))
	default:
		return s.refuseSubcommand(args)
	}
	if len(args) != 3 {
		return errArity("sentinel|" + subcommand)
	}
	return reply
}

// ipOf returns the IP address of the nth server of the scenario.
func ipOf(server int) string { return endpoint.Address(server).IP.String() }
