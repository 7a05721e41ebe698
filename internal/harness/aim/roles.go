package aim

import (
	"slices"

	"driftlock/internal/harness/target"
)

// This file notices clients that do the same work by different code, as the readers and the writer of a cache do.

// A role is the first client that has marked a kind of work from some lines.
type role struct {
	client int
	stack  uint64
}

// usualHolders is how many clients a measurement takes as the holder anyway, because it needs two seeds.
const usualHolders = 2

// noteRoles notes those of a calm run, and plans a measurement for each that the usual holders don't have.
func (s *Search) noteRoles(r *target.Run) {
	marked := r.Marks()
	slices.SortStableFunc(marked, func(a, b target.Mark) int { return int(a.Client - b.Client) })
	for _, kind := range s.work.kinds {
		for _, w := range marked {
			client, known := int(w.Client), s.work.roles[kind]
			isKnown := slices.ContainsFunc(known, func(other role) bool { return other.stack == w.Stack || other.client == client })
			if isKnown || w.Work != kind.Work || r.Scenario.Clients[client].Host {
				continue
			}
			s.work.roles[kind] = append(known, role{client, w.Stack})
			if client >= usualHolders && len(known) > 0 {
				s.planMargin(kind, client, true)
			}
		}
	}
}

func (s *Search) hasRoles(kind target.WorkKind) bool { return len(s.work.roles[kind]) > 1 }

// clientsFor returns how many clients a stage needs so that it has each role.
func (s *Search) clientsFor(kind target.WorkKind) int64 {
	clients := usualHolders
	for _, r := range s.work.roles[kind] {
		clients = max(clients, r.client+1)
	}
	return int64(clients)
}
