package bubble

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/redis/serving"
)

// This file has the client's side of sim.Call. A call is recorded like a Redis command, on a connection of its own. So the
// faults, the search and the margin treat both alike. The bytes on that connection mean nothing, because the function and its
// results stay in memory.

// A fakeCall is a call on its way.
type fakeCall struct {
	world.FakeCall
	d  *core
	p  *world.Process
	at int // the server's number

	request *world.Request // nil in a check
	stream  *cluster.Stream
	peer    *serving.Peer

	hasArrived bool  // the request has reached the server
	failure    error // why the server has not run the function to its end
	replies    chan fakeReply
	isOver     bool // for its caller
}

// A fakeReply ends the wait of a caller.
type fakeReply struct {
	err          error // nil: the function has run
	isFromServer bool  // and no refusal or reset of the connection
}

// CallFake implements world.GoroutineDriver.
func (d *core) CallFake(ctx context.Context, p *world.Process, call world.FakeCall) error {
	k := d.clock(p)
	c := &fakeCall{FakeCall: call, d: d, p: p, at: slices.Index(p.Nodes(), call.Server)}
	if mistake := c.mistake(); mistake != "" {
		return c.misused(mistake)
	}
	if c.d.driver.enterCheck() {
		c.serveCheck()
		return nil
	}
	if err := c.enter(ctx, k); err != nil {
		return err
	}

	record := c.record()
	onReply := inject.Of(c.d.w).Aim(c.p, c.at, record)
	silence := c.d.w.Rules().Output.Notes.ClaimSilence()
	defer silence.End()
	if _, hasDeadline := ctx.Deadline(); hasDeadline { // which a fake always obeys, even if that takes as long as a lease of hours
		silence.End()
	}
	nth := c.d.sequence.Add(1)
	c.send(k.client, record)

	select {
	case reply := <-c.replies:
		if reply.isFromServer && onReply != nil {
			onReply()
		}
		return reply.err
	case <-ctx.Done():
		c.d.driver.resume(k.client, nth)
		return c.giveUp(contextError(ctx))
	case <-c.d.ended:
		return endedCall{context.Canceled, world.ErrEnded}
	}
}

// enter takes a turn, unless ctx has ended. Right after a pause it first lets the overdue timers fire, so that the code can learn
// of that. Otherwise any pause would come between the code's last check and its request.
func (c *fakeCall) enter(ctx context.Context, k clock) error {
	c.d.driver.Enter(c.p, history.Sent, c.Server+c.Request)
	if k.client.Paused.Contains(c.d.driver.Now() - 1) {
		c.d.endTurn()
		_ = k.wait(ctx, time.Nanosecond) // it fails if ctx or the run has ended
		c.d.driver.Enter(c.p, history.Sent, c.Server+c.Request)
	}
	if ctx.Err() != nil {
		c.d.endTurn()
		return contextError(ctx)
	}
	return nil
}

// mistake says what is wrong with the arguments, or returns "".
func (c *fakeCall) mistake() string {
	switch servers := c.p.Nodes(); {
	case len(servers) == 0:
		return "the scenario has no server on which the fake could live: remove Nodes(0, 0) from the space"
	case c.at < 0:
		return fmt.Sprintf("the scenario has no such server: pass one of %q, or add servers with Nodes on the space", servers)
	case strings.TrimSpace(c.Request) == "":
		return `the request is empty: pass the name of the operation, such as "Acquire"`
	}
	return ""
}

// misused fails the run, without blaming the code under test.
func (c *fakeCall) misused(mistake string) error {
	why := fmt.Sprintf("sim.Call(%q, %.60q): %s", c.Server, c.Request, mistake)
	c.d.w.Rules().Misused(why)
	c.d.driver.Fail(c.p, why) // the code would take an error for an outage
	return errors.New(why)
}

// record returns the call as the history has it.
func (c *fakeCall) record() history.Call {
	text := shortened(c.Request)
	operation, _, _ := strings.Cut(text, " ")
	return history.Call{Name: fault.AtFake, Key: operation, Text: text, At: c.d.driver.Now()}
}

// shortened returns a request or a reply as one line of limited length.
func shortened(text string) string {
	const longest = 200
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " ")
	if utf8.RuneCountInString(text) > longest {
		return fmt.Sprintf("%.*s…", longest, text)
	}
	return text
}

// send opens the connection, and sends the request. It ends the caller's turn.
func (c *fakeCall) send(client *cluster.Client, record history.Call) {
	defer c.d.endTurn()
	c.replies = make(chan fakeReply, 1)
	c.stream = client.Stream(c.at)
	c.peer = c.d.serverMachine(c.at, client).Accept(c.p, c.stream)
	c.stream.Serve, c.stream.OnAnswer = c.serve, c.receive

	h := &c.d.w.History
	c.stream.Send([]byte{0}, false, record.Text)
	c.request = &world.Request{From: c.p, Step: h.Len(), Call: len(h.Calls)}
	if c.d.w.CallLog.NeedsGoroutine(&c.d.fakes.calls) {
		c.request.Goroutine = callsite.Goroutine()
	}
	c.peer.Sent(endpoint.Message{Calls: []history.Call{record}})
}

// receive is the OnAnswer of the call's stream.
func (c *fakeCall) receive(_ []byte, refused bool) {
	if c.isOver { // the caller has given up, or a reset follows the reply
		return
	}
	err := c.failure
	switch {
	case !refused:
	case c.hasArrived || c.stream.WasReset(): // after a reset, a late request may still arrive
		err = c.resetError()
	default:
		err = c.refusedError()
	}
	c.end(err)
	c.replies <- fakeReply{err, !refused}
}

// giveUp ends a call whose context has ended.
func (c *fakeCall) giveUp(err error) error {
	c.d.driver.Enter(c.p, contextEnded, c.Server+c.Request)
	defer c.d.endTurn()
	if !c.d.w.History.Closed { // or else only the end of the run has stopped the wait
		c.peer.TimedOut(c.d.driver.Now())
	}
	c.end(err)
	return err
}

// end notes the error that the caller gets, if any, and closes the connection.
func (c *fakeCall) end(err error) {
	if err != nil {
		c.peer.ReadFailed(err, c.d.driver.Now())
	}
	c.isOver = true
	c.stream.Close(nil)
}
