package world

import (
	"context"
	"errors"
	"net" // Deterministic: only for the type of a simulated connection.
	"time"

	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/notes"
)

// noGoroutines stands in for a GoroutineDriver. What the code asks for fails, and the other methods do nothing.
type noGoroutines struct{}

func (noGoroutines) Dial(context.Context, *Process, string) (net.Conn, error) {
	return nil, errors.New("sim: connections are for tests with package simtest")
}

func (noGoroutines) CallFake(_ context.Context, p *Process, _ FakeCall) error {
	return p.needsBubble("sim.Call")
}

func (noGoroutines) Post(p *Process, _ Mail) { _ = p.needsBubble("sim.Mailbox") }

func (noGoroutines) AwaitMail(_ context.Context, p *Process, _ MailWait) error {
	return p.needsBubble("sim.Mailbox")
}

// needsBubble fails the run.
func (p *Process) needsBubble(feature string) error {
	why := feature + " needs package simtest: run the workload with simtest.Check, " +
		"or give sim.Run or a sweep the option simtest.InBubble(t)"
	p.w.rules.Misused(why)
	p.Fatalf("%s", why)
	return errors.New(why)
}

func (noGoroutines) ServedCall() *ServedCall   { return nil }
func (noGoroutines) BeginsCheck(_, _ *Process) {}
func (noGoroutines) OnStep(func())             {}

// noMachines stands in for a MachineDriver.
type noMachines struct{}

func (noMachines) Reserve() (release func())        { return func() {} }
func (noMachines) Boot(*Process)                    {}
func (noMachines) Begins(*cluster.Client, *Process) {}
func (noMachines) IgnoresFailure() bool             { return false }
func (noMachines) Visit(_ *Process, f func())       { f() }
func (noMachines) Stacks(*cluster.Client) string    { return "" }
func (noMachines) Serving(context.Context) *Request { return nil }
func (noMachines) Deadline() *notes.Timer           { return nil }
func (noMachines) Leaks() []notes.Leak              { return nil }
func (noMachines) Piles() []notes.Pile              { return nil }
func (noMachines) Action() *inputs.Step             { return nil }
func (noMachines) TrueTime(time.Time) (int64, bool) { return 0, false }
