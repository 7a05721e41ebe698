package aim

import "slices"

// This file notices clients that do the same work by different code, as the readers and the writer of a cache do.

// A role is the first client that has marked a kind of work from some lines.
type role struct {
	client int
	stack  uint64
}

// usualHolders is how many clients a measurement takes as the holder anyway, because it needs two seeds.
const usualHolders = 2

// noteRoles notes those of a calm run, and plans a measurement for each that the usual holders don't have.
func (s *Search) noteRoles(r *Run) {
	marked := r.marked()
	slices.SortStableFunc(marked, func(a, b marking) int { return int(a.Client - b.Client) })
	for _, kind := range s.work.kinds {
		for _, w := range marked {
			client, known := int(w.Client), s.work.roles[kind]
			isKnown := slices.ContainsFunc(known, func(other role) bool { return other.stack == w.stack || other.client == client })
			if isKnown || w.piece != kind.piece || r.Scenario.Clients[client].Host {
				continue
			}
			s.work.roles[kind] = append(known, role{client, w.stack})
			if client >= usualHolders && len(known) > 0 {
				s.planMargin(kind, client, true)
			}
		}
	}
}

func (s *Search) hasRoles(kind workKind) bool { return len(s.work.roles[kind]) > 1 }

// clientsFor returns how many clients a stage needs so that it has each role.
func (s *Search) clientsFor(kind workKind) int64 {
	clients := usualHolders
	for _, r := range s.work.roles[kind] {
		clients = max(clients, r.client+1)
	}
	return int64(clients)
}
