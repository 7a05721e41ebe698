package server

import (
	"driftlock/sim/internal/usercode/redis/keyspace"
	"driftlock/sim/internal/usercode/redis/resp"
)

func init() {
	define(keyspace.None, []row{
		{"multi", notInScripts | neverQueued, (*session).multi},
		{"exec", notInScripts | neverQueued, (*session).exec},
		{"discard", notInScripts | neverQueued, (*session).discard},
		{"watch key...", notInScripts | neverQueued, (*session).watch},
		{"unwatch", notInScripts, (*session).unwatch},
	})
}

type transaction struct {
	open    bool // between MULTI and EXEC
	queue   [][]string
	refused bool // a command could not be queued
	watched []keyspace.Key
	dirty   bool // one of them has changed
}

func (s *session) multi([]string) resp.Value {
	if s.tx.open {
		return resp.Errorf("MULTI calls can not be nested")
	}
	s.tx.open = true
	return resp.OK
}

func (s *session) exec([]string) resp.Value {
	if !s.tx.open {
		return resp.Errorf("EXEC without MULTI")
	}
	for _, key := range s.tx.watched {
		s.keys.Get(key) // an expiry is a change
	}
	tx := s.tx
	s.tx = transaction{}
	switch misrouted := s.srv.route(tx.queue...); {
	case misrouted != "":
		return misrouted
	case tx.refused:
		return resp.Error("EXECABORT Transaction discarded because of previous errors.")
	case tx.dirty:
		return resp.NullArray{}
	}
	var replies resp.Array
	s.atomic = true
	for _, args := range tx.queue {
		replies = append(replies, s.run(args))
	}
	s.atomic = false
	return replies
}

func (s *session) discard([]string) resp.Value {
	if !s.tx.open {
		return resp.Errorf("DISCARD without MULTI")
	}
	s.tx = transaction{}
	return resp.OK
}

func (s *session) watch(args []string) resp.Value {
	if s.tx.open {
		return resp.Errorf("WATCH inside MULTI is not allowed")
	}
	s.listen()
	for _, name := range args[1:] {
		s.entry(name) // an earlier expiry is no change
		s.tx.watched = with(s.tx.watched, s.key(name))
	}
	return resp.OK
}

func (s *session) unwatch([]string) resp.Value {
	s.tx.watched, s.tx.dirty = nil, false
	return resp.OK
}
