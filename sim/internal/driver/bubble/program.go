package bubble

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/internal/usercode/variables"
)

// A program is what a client has from its start until it crashes or exits. With simtest.OwnVariables, that is all that a
// process has in production.
type program struct {
	variables   scheduler.Variables // nil: it shares those of the test, and its environment too
	environment *environment        // nil until it boots
	signals     signals
	unfinished  string // the line that it is printing
}

// variablesInUse is held during a run in which programs have their own variables, because there is one place for each.
var variablesInUse sync.Mutex

// Reserve is called by the world before a run. The driver can reach a run until the next one, so release closes the files
// of those before it.
func (d *machineDriver) Reserve() (release func()) {
	choice, ok := d.w.Rules().Variables.(*variables.Choice)
	if !ok {
		return runtimehook.CloseFiles
	}
	variablesInUse.Lock()
	d.variables = choice.Set()
	runtimehook.Runtime.HoldGoroutines(d.variables.Packages)
	return func() {
		defer variablesInUse.Unlock()
		defer runtimehook.CloseFiles()
		defer runtimehook.Runtime.HoldGoroutines(nil)
		if d.fleet != nil {
			d.fleet.SetVariables(nil, 0)
		}
	}
}

// newProgram gives a store and a user no variables, because they are not the application, and must not run its init.
func (d *machineDriver) newProgram(c *cluster.Client) *program {
	if d.variables == nil || c.Conf.Store != "" || c.Conf.User {
		return &program{}
	}
	return &program{variables: d.fleet.NewVariables()}
}

// process returns what the goroutines of p have in place of an operating system.
func (d *machineDriver) process(c *cluster.Client, p *world.Process) process {
	return process{d: d, client: c, p: p, program: d.fleet.programs[c.Slot]}
}

// Boot is called by the first process of a program, before its workload.
func (d *machineDriver) Boot(p *world.Process) {
	self := scheduler.CurrentProcess().(process)
	if !self.OwnsVariables() {
		return
	}
	settings := append(os.Environ(), "HOSTNAME="+p.Client())
	for _, setting := range d.w.Rules().Env {
		settings = append(settings, strings.ReplaceAll(setting, "$HOSTNAME", p.Client()))
	}
	self.program.environment = newEnvironment(settings)
	defer self.endOnSIGTERM()()
	d.variables.Initialize(p.Client())
}

var _ world.Program = process{}

// RunMain implements world.Program.
func (p process) RunMain(main func()) {
	defer p.endOnSIGTERM()()
	main()
	p.quit(world.Exit{How: "returned from main"})
}

// endOnSIGTERM gives that signal its default action, until the result is called.
func (p process) endOnSIGTERM() (stop func() bool) {
	return context.AfterFunc(p.p.Context(), func() {
		if p.d.fleet.Acquire(); !p.program.signals.handleShutdown() {
			p.quit(world.Exit{How: "was ended by SIGTERM"})
		}
	})
}

// Exit implements scheduler.Process.
func (p process) Exit(code int) {
	switch isCheck := p.isCheck(); {
	case isCheck && p.OwnsVariables():
		panic(fmt.Sprintf("os.Exit(%d) in a check of the test", code))
	case isCheck:
	case p.OwnsVariables(), p.getsSIGTERM() && p.p.Context().Err() != nil:
		p.quit(world.Exit{How: fmt.Sprint("exited with status ", code), Failed: code != 0})
	}
}

// isCheck reports whether the caller runs a check of the test, which has no program to end.
func (p process) isCheck() bool {
	return p.d.enterCheck() || scheduler.Current() != p.d.fleet.clients[p.client.Slot]
}

// quit ends the caller's program. The goroutine ends when its machine unwinds, as after a crash.
func (p process) quit(exit world.Exit) {
	if exit.Failed = exit.Failed && !p.program.signals.raisedSIGTERM; exit.Failed {
		exit.Stack = debug.Stack()
	}
	p.finishLine()
	p.d.AtRest(func() { p.d.w.Quit(p.client, exit) })
	p.d.fleet.Yield()
	runtime.Goexit()
}

// Variables implements scheduler.Process.
func (p process) Variables() scheduler.Variables { return p.program.variables }

// OwnsVariables implements scheduler.Process.
func (p process) OwnsVariables() bool { return p.program.variables != nil }

// Environment implements scheduler.Process.
func (p process) Environment() runtimehook.Environment {
	if p.program.environment == nil {
		return nil
	}
	return p.program.environment
}
