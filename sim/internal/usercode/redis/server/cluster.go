package server

import (
	"fmt"
	"strings"

	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

// This file has the commands with which clients discover a Redis Cluster. Its first server has all slots, and any
// others are masters without slots.

const errNoCluster resp.Error = "ERR This instance has cluster support disabled"

func init() {
	define(keyspace.None, []row{
		{"cluster subcommand ...", 0, onlyInCluster((*session).cluster)},
		{"asking", 0, onlyInCluster(always(resp.OK))},
	})
}

func (srv *Server) inCluster() bool { return srv.members != nil }

// mode is what HELLO and INFO call the server.
func (srv *Server) mode() string {
	if srv.inCluster() {
		return "cluster"
	}
	return "standalone"
}

func onlyInCluster(do handler) handler {
	return func(s *session, args []string) resp.Value {
		if !s.srv.inCluster() {
			s.conn.LacksCluster()
			return errNoCluster
		}
		return do(s, args)
	}
}

func (s *session) cluster(args []string) resp.Value {
	subcommand, arity := strings.ToLower(args[1]), 2
	var reply resp.Value
	switch subcommand {
	case "slots":
		reply = s.srv.clusterSlots()
	case "shards":
		reply = s.srv.clusterShards()
	case "nodes":
		reply = s.srv.clusterNodes()
	case "info":
		reply = s.srv.clusterInfo()
	case "myid":
		reply = nodeID(s.srv.machine.Number())
	case "keyslot":
		reply, arity = resp.Int(slotOf(args[len(args)-1])), 3
	default:
		return s.refuseSubcommand(args)
	}
	if len(args) != arity {
		return errArity("cluster|" + subcommand)
	}
	return reply
}

func nodeID(server int) resp.Bulk { return resp.Bulk(fmt.Sprintf("%040x", server+1)) }

func (srv *Server) clusterSlots() resp.Value {
	owner := srv.members[0]
	master := resp.Array{resp.Bulk(ipOf(owner)), resp.Int(endpoint.Port), nodeID(owner), resp.Map{}}
	return resp.Array{resp.Array{resp.Int(0), resp.Int(slots - 1), master}}
}

func (srv *Server) clusterShards() (shards resp.Array) {
	for i, server := range srv.members {
		var owned resp.Array
		if i == 0 {
			owned = resp.Array{resp.Int(0), resp.Int(slots - 1)}
		}
		master := resp.Map{
			resp.Bulk("id"), nodeID(server),
			resp.Bulk("port"), resp.Int(endpoint.Port),
			resp.Bulk("ip"), resp.Bulk(ipOf(server)),
			resp.Bulk("endpoint"), resp.Bulk(ipOf(server)),
			resp.Bulk("role"), resp.Bulk("master"),
			resp.Bulk("replication-offset"), resp.Int(0),
			resp.Bulk("health"), resp.Bulk("online"),
		}
		shards = append(shards, resp.Map{resp.Bulk("slots"), owned, resp.Bulk("nodes"), resp.Array{master}})
	}
	return shards
}

func (srv *Server) clusterNodes() resp.Value {
	const busPort = endpoint.Port + 10000
	var b strings.Builder
	for i, server := range srv.members {
		flags := "master"
		if server == srv.machine.Number() {
			flags = "myself,master"
		}
		fmt.Fprintf(&b, "%s %v@%d %s - 0 0 0 connected", nodeID(server), endpoint.Address(server), busPort, flags)
		if i == 0 {
			fmt.Fprintf(&b, " 0-%d", slots-1)
		}
		b.WriteByte('\n')
	}
	return resp.Verbatim(b.String())
}

func (srv *Server) clusterInfo() resp.Value {
	fields := []string{
		"cluster_state:ok", fmt.Sprint("cluster_slots_assigned:", slots), fmt.Sprint("cluster_slots_ok:", slots),
		"cluster_slots_pfail:0", "cluster_slots_fail:0", fmt.Sprint("cluster_known_nodes:", len(srv.members)),
		"cluster_size:1", "cluster_current_epoch:0", "cluster_my_epoch:0",
	}
	return resp.Verbatim(strings.Join(fields, "\r\n") + "\r\n")
}
