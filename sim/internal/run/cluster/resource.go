package cluster

import (
	"driftlock/redlock"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/network"
)

// This file simulates the resources that a scenario declares, such as a database that the lock protects. A write to such a
// resource travels over the network, so it can arrive after its sender has lost the lock:
//
//	1s   c1 sends a write with fencing token 7, which is delayed by 12s      Client.Write, event Wrote
//	12s  c2 sends a write with token 8, and the resource accepts it          store, event Stored
//	13s  the write of c1 arrives. A fenced resource refuses it, since 7 < 8  store, event Stored
//	13s  the refusal reaches c1                                              confirm, event Received

// A write is on its way to a resource, or its answer is on the way back.
type write struct {
	client   int // the index of the sender in the scenario
	program  int // the Slot of the sender's program. After a crash, the answer is not for its successor
	resource int // the index in the scenario

	// machine is the number of the resource for the network and the history, which count resources after the servers.
	machine int

	nth      uint32 // among the client's writes to this resource
	fence    uint64 // 0: none
	status   redlock.Status
	answered func(redlock.Status)
}

// message returns the write, or its answer, as the network knows it.
func (w *write) message(isAnswer bool) network.Message {
	return network.Message{Client: w.client, Node: w.machine, Nth: w.nth, Reply: isAnswer}
}

// event returns an event about the write. It belongs to no process.
func (w *write) event(kind history.EventKind) history.Event {
	return history.Event{Kind: kind, Status: w.status, Client: int16(w.client), Node: int16(w.machine), Proc: -1, Nth: w.nth}
}

// Write sends a write from a process of the client to a resource of the scenario. Fence is the write's fencing token, or 0.
// Answered is called with Done, or with Others if the resource refuses the write.
func (c *Client) Write(resource int, fence uint64, process int16, answered func(redlock.Status)) {
	cluster := c.cluster
	w := write{client: c.ID, program: c.Slot, resource: resource, fence: fence, answered: answered}
	w.machine = len(cluster.Scenario.Nodes) + resource
	c.sent[w.machine]++
	w.nth = c.sent[w.machine]

	delivery := cluster.net.Send(cluster.Now, w.message(false))
	wrote := w.event(history.Wrote)
	wrote.Proc, wrote.Value = process, arrival(delivery)
	cluster.Note(&wrote)
	if event.NeverArrives(&wrote) {
		return
	}
	id := int32(len(cluster.writes))
	cluster.writes = append(cluster.writes, w)
	cluster.pending++ // the run doesn't end before the write has arrived
	cluster.Push(delivery.At, writes, w.client, w.machine, id, 0)
}

// store makes a resource accept or refuse the write with that index in c.writes, and sends the answer.
func (c *Cluster) store(id int32) {
	c.pending--
	w := &c.writes[id]
	w.status = redlock.Done
	if c.Scenario.Resources[w.resource].Fenced {
		if w.fence == 0 || w.fence < c.fences[w.resource] {
			w.status = redlock.Others
		} else {
			c.fences[w.resource] = w.fence
		}
	}
	stored := w.event(history.Stored)
	stored.Value = int64(w.fence)
	c.Note(&stored)
	if delivery := c.net.Send(c.Now, w.message(true)); !delivery.Lost {
		c.Push(delivery.At, confirms, w.program, w.machine, id, 0)
	}
}

// confirm gives the client the answer to its write.
func (c *Cluster) confirm(id int32) {
	w := &c.writes[id]
	received := w.event(history.Received)
	c.Note(&received)
	w.answered(w.status)
}
