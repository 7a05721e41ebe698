package fault

import (
	"fmt"
	"strings"
)

// MailKey returns the key of a call that sends a message of sim.Mailbox, such as "c2:raft/MsgVote". The key of a write to a
// socket has no slash.
func MailKey(to, mailbox, kind string) string {
	return fmt.Sprintf("%s:%.40s/%.40s", to, mailbox, kind)
}

// CutMailKey returns the receiver and the kind of message. Ok is false for the key of a write to a socket.
func CutMailKey(key string) (to, kind string, ok bool) {
	address, kind, ok := strings.CutLast(key, "/")
	to, _, _ = strings.Cut(address, ":")
	return to, kind, ok
}
