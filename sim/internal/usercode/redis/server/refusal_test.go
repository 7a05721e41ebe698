package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/usercode/redis/resp"
)

type refusingMachine struct {
	*stillMachine
	fault string
}

func (h refusingMachine) Refusal() string { return h.fault }

// Redis decides by the flags of a command whether to refuse it.
func TestRefusalsFollowRedisFlags(t *testing.T) {
	onEachRedis(t, func(t *testing.T, addr string) {
		real, compared := dialReal(t, addr), 0
		defer real.Close()
		for _, entry := range real.do("command").(resp.Array) {
			info := entry.(resp.Array)
			name := fmt.Sprintf("%s", info[0])
			flags := strings.Fields(strings.Trim(fmt.Sprintf("%s", info[2]), "[]"))
			if c := commands[name]; c == nil || len(flags) == 0 { // the flags of a container are in its subcommands
				continue
			}
			compared++
			for kind, want := range map[string]bool{
				fault.Loading:  !slices.Contains(flags, "loading"),
				fault.ReadOnly: slices.Contains(flags, "write"),
				fault.OOM:      slices.Contains(flags, "denyoom"),
			} {
				if kind == fault.OOM && slices.Contains([]string{"subscribe", "psubscribe", "ssubscribe"}, name) {
					continue // Redis 8.8 refuses to subscribe then, and Redis 7 does not
				}
				s := session{srv: &Server{machine: refusingMachine{newStillMachine(), kind}}}
				if refused := s.refusal(commands[name]) != ""; refused != want {
					t.Errorf("%s with %s: refused is %v, and Redis has the flags %s", name, kind, refused, flags)
				}
			}
		}
		if compared < 100 {
			t.Errorf("only %d commands were compared", compared)
		}
	})
}
