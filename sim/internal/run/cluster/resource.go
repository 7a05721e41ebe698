package cluster

import (
	"driftlock/redlock"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/network"
)

// A write is on its way to a resource or back. To the network and the history, resources
// are servers that come after the others.
type write struct {
	client, resource int
	slot             int // of the client
	nth              uint32
	fence            uint64
	status           redlock.Status
	answered         func(redlock.Status)
}

func (x *write) place(c *Cluster) int { return len(c.Scenario.Nodes) + x.resource }

// Write sends a write to a resource of the scenario, by a process of the client. Fence is
// 0 if it has no number. Answered is called with Done, or with Others if the resource
// refuses it.
func (c *Client) Write(resource int, fence uint64, proc int16, answered func(redlock.Status)) {
	w := c.cluster
	x := write{client: c.ID, slot: c.Slot, resource: resource, fence: fence, answered: answered}
	at := x.place(w)
	c.sent[at]++
	x.nth = c.sent[at]
	delivery := w.net.Send(w.Now, network.Message{Client: c.ID, Node: at, Nth: x.nth})
	e := history.Event{Kind: history.Wrote, Client: int16(c.ID), Node: int16(at), Proc: proc, Nth: x.nth, Value: arrival(delivery)}
	w.Note(&e)
	if !event.NeverArrives(&e) {
		w.pending++
		w.Push(delivery.At, writes, c.ID, at, int32(len(w.writes)), 0)
		w.writes = append(w.writes, x)
	}
}

// write makes a resource accept or refuse a write.
func (c *Cluster) write(id int32) {
	c.pending--
	x := &c.writes[id]
	at := x.place(c)
	x.status = redlock.Done
	if c.Scenario.Resources[x.resource].Fenced {
		if highest := &c.fences[x.resource]; x.fence < max(1, *highest) {
			x.status = redlock.Others
		} else {
			*highest = x.fence
		}
	}
	c.Note(&history.Event{Kind: history.Stored, Status: x.status, Client: int16(x.client), Node: int16(at), Proc: -1, Nth: x.nth, Value: int64(x.fence)})
	if delivery := c.net.Send(c.Now, network.Message{Client: x.client, Node: at, Nth: x.nth, Reply: true}); !delivery.Lost {
		c.Push(delivery.At, confirms, x.slot, at, id, 0)
	}
}

// confirm gives the client the answer to its write.
func (c *Cluster) confirm(id int32) {
	x := &c.writes[id]
	c.Note(&history.Event{Kind: history.Heard, Status: x.status, Client: int16(x.client), Node: int16(x.place(c)), Proc: -1, Nth: x.nth})
	x.answered(x.status)
}
