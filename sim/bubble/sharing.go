package bubble

import (
	"driftlock/internal/model/callsite"
	"driftlock/internal/model/rules"
	"driftlock/sim/internal/scheduler"
	"driftlock/sim/world"
)

// noteUse notes if the caller is about to write to a connection of another program, which only a variable that both
// share can have given it.
func (d *core) noteUse(opener *world.Process, address func() string) {
	user, onMachine := scheduler.CurrentProcess().(process)
	owner, _ := d.w.Of(opener)
	if !onMachine || user.client == owner || d.w.History.Closed || user.d.enterCheck() {
		return
	}
	d.w.Rules().Notes.AddSharing(rules.Sharing{
		User: user.client.Conf.Name, Owner: owner.Conf.Name, Address: address(), Stack: callsite.Here(),
	})
}
