package server

import (
	"slices"
	"strings"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/usercode/redis/resp"
)

// This file has the errors of a server that loads its data, has become a replica, or has no memory left.

const (
	errLoading  resp.Error = "LOADING Redis is loading the dataset in memory"
	errReadOnly resp.Error = "READONLY You can't write against a read only replica."
	errOOM      resp.Error = "OOM command not allowed when used memory > 'maxmemory'."
)

var (
	// whileLoading are the commands that need no data.
	whileLoading = strings.Fields(`auth hello select client command info time role echo quit reset readonly readwrite
		multi exec discard watch unwatch publish spublish pubsub sentinel
		subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe`)

	// withoutMemory are the writes that need no more of it.
	withoutMemory = strings.Fields(`del delex delifeq unlink getdel getex expire expireat pexpire pexpireat persist
		rename renamenx move flushdb flushall hdel hexpire hexpireat hpexpire hpexpireat hpersist
		lpop rpop lmpop blpop brpop blmpop lrem ltrim spop srem smove
		zrem zremrangebylex zremrangebyrank zremrangebyscore zpopmin zpopmax zmpop bzpopmin bzpopmax bzmpop
		xack xdel xtrim xclaim xautoclaim xreadgroup`)
)

// refusal returns the error with which a fault of the scenario refuses a command, or "".
func (s *session) refusal(c *command) (refusal resp.Error) {
	switch name := c.words[0]; s.srv.machine.Refusal() {
	case fault.Loading:
		if !slices.Contains(whileLoading, name) {
			refusal = errLoading
		}
	case fault.ReadOnly:
		if c.is(writes) {
			refusal = errReadOnly
		}
	case fault.OOM: // a queue takes memory too, and a script that has written cannot be undone
		queued := s.tx.open && !s.atomic && !c.is(neverQueued)
		if queued || c.is(writes) && !s.wrote && !slices.Contains(withoutMemory, name) {
			refusal = errOOM
		}
	}
	s.refused = s.refused || refusal != ""
	return refusal
}
