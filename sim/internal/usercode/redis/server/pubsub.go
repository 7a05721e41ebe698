package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

func init() {
	const subscription = notInScripts | whileSubscribed
	define(keyspace.None, []row{
		{"subscribe channel...", subscription, plain.subscribe},
		{"psubscribe pattern...", subscription, byPattern.subscribe},
		{"ssubscribe channel...", subscription, sharded.subscribe},
		{"unsubscribe ...", subscription, plain.unsubscribe},
		{"punsubscribe ...", subscription, byPattern.unsubscribe},
		{"sunsubscribe ...", subscription, sharded.unsubscribe},
		{"publish channel message", 0, (*session).publish},
		{"spublish channel message", 0, (*session).publishSharded},
		{"pubsub subcommand ...", 0, (*session).pubsub},
	})
}

type channelKind int

const (
	plain channelKind = iota
	byPattern
	sharded
	channelKinds
)

// onlyListens reports whether the connection is given over to messages, as in RESP2 after a subscription.
func (s *session) onlyListens() bool { return s.version == 2 && plain.count(s)+sharded.count(s) > 0 }

// count returns the number of subscriptions that a confirmation reports.
func (kind channelKind) count(s *session) resp.Int {
	if kind == sharded {
		return resp.Int(len(s.channels[sharded]))
	}
	return resp.Int(len(s.channels[plain]) + len(s.channels[byPattern]))
}

func (kind channelKind) subscribe(s *session, args []string) resp.Value {
	s.listen()
	s.conn.ExpectPush()
	var replies resp.Several
	for _, channel := range args[1:] {
		if matches("__key*__:*", channel) || strings.HasPrefix(channel, "__key") && kind == byPattern {
			s.unsimulated(KeyspaceEvents) // the subscription itself works, as on a server that has them turned off
		}
		s.channels[kind] = with(s.channels[kind], channel)
		replies = append(replies, resp.Push{resp.Bulk(args[0]), resp.Bulk(channel), kind.count(s)})
	}
	return replies
}

func (kind channelKind) unsubscribe(s *session, args []string) resp.Value {
	channels := args[1:]
	if len(channels) == 0 {
		channels = slices.Clone(s.channels[kind])
	}
	if len(channels) == 0 {
		return resp.Push{resp.Bulk(args[0]), resp.Null{}, kind.count(s)}
	}
	var replies resp.Several
	for _, channel := range channels {
		s.channels[kind] = without(s.channels[kind], channel)
		replies = append(replies, resp.Push{resp.Bulk(args[0]), resp.Bulk(channel), kind.count(s)})
	}
	return replies
}

func (s *session) publish(args []string) resp.Value {
	channel, message := args[1], args[2]
	n := s.srv.deliver(plain, channel, "message", channel, message)
	for _, pattern := range s.srv.channels(byPattern) {
		if matches(pattern, channel) {
			n += s.srv.deliver(byPattern, pattern, "pmessage", pattern, channel, message)
		}
	}
	return n
}

func (s *session) publishSharded(args []string) resp.Value {
	return s.srv.deliver(sharded, args[1], "smessage", args[1], args[2])
}

// deliver pushes words to the subscribers of a channel, and returns how many there are.
func (srv *Server) deliver(kind channelKind, channel string, words ...string) resp.Int {
	subscribers := srv.subscribers(kind, channel)
	for _, s := range subscribers {
		s.push(resp.Push(resp.Bulks(words...)))
	}
	return resp.Int(len(subscribers))
}

func (srv *Server) subscribers(kind channelKind, channel string) []*session {
	return slices.DeleteFunc(slices.Clone(srv.listeners), func(s *session) bool {
		return !slices.Contains(s.channels[kind], channel)
	})
}

// channels returns the channels that have subscribers, sorted.
func (srv *Server) channels(kind channelKind) []string {
	var all []string
	for _, s := range srv.listeners {
		all = append(all, s.channels[kind]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (s *session) pubsub(args []string) resp.Value {
	subcommand, kind := strings.ToLower(args[1]), plain
	if strings.HasPrefix(subcommand, "shard") {
		kind = sharded
	}
	switch subcommand {
	case "numpat":
		return resp.Int(len(s.srv.channels(byPattern)))
	case "channels", "shardchannels":
		channels := s.srv.channels(kind)
		if len(args) > 2 {
			channels = matching(args[2], channels)
		}
		return resp.Bulks(channels...)
	case "numsub", "shardnumsub":
		var reply resp.Array
		for _, channel := range args[2:] {
			reply = append(reply, resp.Bulk(channel), resp.Int(len(s.srv.subscribers(kind, channel))))
		}
		return reply
	}
	return s.refuseSubcommand(args)
}
