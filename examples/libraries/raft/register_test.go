package raft

import (
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"slices"
	"sync/atomic"
	"time"

	"driftlock/sim"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	tick            = 400 * time.Millisecond
	electionTicks   = 5
	electionTimeout = electionTicks * tick
)

// A message wraps one of Raft's, to give it a short text that begins with its type. Check aims its faults at each type.
type message struct{ Raft *pb.Message }

func (m message) String() string {
	return fmt.Sprintf("%v term %d", m.Raft.GetType(), m.Raft.GetTerm())
}

// A replica is one of three copies of a register. The register's value is the log index of its last write.
type replica struct {
	p    *sim.Process
	box  *sim.Mailbox[message]
	disk *raft.MemoryStorage
	node *raft.RawNode

	applied uint64           // the index of the last entry that it has applied
	value   uint64           // of the register
	reads   []raft.ReadState // that wait until their index is applied

	// newest is the test's own record of the last write that any replica has applied.
	newest *atomic.Uint64
}

// replicas returns the program of each machine. The leader writes and reads the register in turn.
func replicas(reads raft.ReadOnlyOption) sim.Workload {
	return func(p *sim.Process) {
		r := newReplica(p, reads)
		ticker := p.Clock().NewTicker(tick)
		defer ticker.Stop()
		for ticks := 0; ; r.handleReady() {
			select {
			case <-p.Context().Done():
				return
			case e := <-r.box.Chan():
				_ = r.node.Step(e.Message.Raft) // a message that Raft refuses is as good as lost
			case <-ticker.Chan():
				ticks++
				r.node.Tick()
				r.useRegister(ticks)
			}
		}
	}
}

func newReplica(p *sim.Process, reads raft.ReadOnlyOption) *replica {
	r := &replica{
		p:      p,
		box:    sim.OpenMailbox[message](p, "raft"),
		disk:   sim.Shared(p, "disk of "+p.Client(), newDisk), // it survives a crash
		newest: sim.Shared(p, "newest", func() *atomic.Uint64 { return new(atomic.Uint64) }),
	}
	var err error
	r.node, err = raft.NewRawNode(&raft.Config{
		ID:              uint64(slices.Index(p.Peers(), p.Client()) + 1),
		ElectionTick:    electionTicks,
		HeartbeatTick:   1,
		Storage:         r.disk,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 16,
		CheckQuorum:     true,
		PreVote:         true,
		ReadOnlyOption:  reads,
		Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	must(err)
	return r
}

// newDisk returns the storage of a replica in a new cluster of three.
func newDisk() *raft.MemoryStorage {
	disk := raft.NewMemoryStorage()
	cluster := &pb.ConfState{Voters: []uint64{1, 2, 3}}
	must(disk.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: cluster}}))
	return disk
}

// useRegister begins a write or a read, if the replica takes itself for the leader.
func (r *replica) useRegister(ticks int) {
	if r.node.BasicStatus().RaftState != raft.StateLeader {
		return
	}
	if ticks%2 == 0 {
		_ = r.node.Propose([]byte("write")) // Raft may drop a proposal anyway
		return
	}
	// Raft hands this context back with the read. It has the write that the read must see, and the time to make it unique.
	context := binary.BigEndian.AppendUint64(nil, r.newest.Load())
	r.node.ReadIndex(binary.BigEndian.AppendUint64(context, uint64(r.p.TrueTime())))
}

// handleReady does what Raft asks for, in the order that its documentation gives: store, send, and apply.
func (r *replica) handleReady() {
	for r.node.HasReady() {
		ready := r.node.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			must(r.disk.SetHardState(ready.HardState))
		}
		must(r.disk.Append(ready.Entries))
		for _, m := range ready.Messages {
			r.box.Send(r.p.Peers()[m.GetTo()-1], message{m})
		}
		for _, entry := range ready.CommittedEntries {
			r.apply(entry)
		}
		r.reads = append(r.reads, ready.ReadStates...)
		r.finishReads()
		r.node.Advance(ready)
	}
}

func (r *replica) apply(entry *pb.Entry) {
	r.applied = entry.GetIndex()
	if len(entry.Data) > 0 { // a new leader appends an empty entry
		r.value = entry.GetIndex()
		r.newest.Store(max(r.newest.Load(), r.value))
	}
}

// finishReads checks that each read sees all writes that were done before it began.
func (r *replica) finishReads() {
	for len(r.reads) > 0 && r.reads[0].Index <= r.applied {
		done := binary.BigEndian.Uint64(r.reads[0].RequestCtx)
		r.p.Assert("no stale read", r.value >= done, "%s read write %d, but write %d was done before the read began", r.p.Client(), r.value, done)
		r.reads = r.reads[1:]
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
