package bubble

import (
	"path/filepath"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// noteUse notes if the caller is about to write to a connection of another program, which only a variable that both
// share can have given it.
func (d *core) noteUse(opener *world.Process, address func() string) {
	user, onMachine := scheduler.CurrentProcess().(process)
	owner, _ := d.w.Of(opener)
	if !onMachine || user.client == owner || d.w.History.Closed || user.d.enterCheck() {
		return
	}
	d.w.Rules().Output.Notes.AddSharing(notes.Sharing{
		User: user.client.Conf.Name, Owner: owner.Conf.Name, Address: address(), Stack: callsite.Here(),
	})
}

// UsesPath implements scheduler.Process. The test's own checks may read the files of any machine.
func (p process) UsesPath(name string, creates, writes bool) {
	if p.d.enterCheck() || p.d.w.History.Closed {
		return
	}
	p.d.w.Rules().Output.Notes.AddPath(filepath.Clean(name), p.client.Conf.Name, creates, writes)
}
