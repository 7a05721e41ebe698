package shrink

import (
	"maps"
	"math/bits"
	"reflect"
	"slices"
	"strings"

	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Smallest removes parts of a scenario. In a list, it tries to remove large pieces before small
// ones. If there are few machines, it tries every subset of them, the smallest first. That can
// remove two nodes where one alone must stay: 5 nodes and 4 nodes both have a quorum of 3, but
// 3 nodes have one of 2.

// tryOtherSeeds removes machines and changes the seed at the same time. Random numbers depend
// on the number of a machine: without the first client, the second gets the delays of the
// first, and then the scenario may not fail with its own seed.
func (r *shrinker) tryOtherSeeds() bool {
	for seed := range uint64(8) {
		if r.chooseMachines("Clients", seed) || r.chooseMachines("Nodes", seed) {
			return true
		}
	}
	return false
}

// removeParts removes what the failure doesn't need.
func (r *shrinker) removeParts() bool {
	less := r.removeMachines("Clients") // first, because they make a run long
	less = shorten(r, func(s *scenario.Scenario) *[]scenario.Fault { return &s.Faults }) || less
	less = shorten(r, func(s *scenario.Scenario) *[]scenario.Aimed { return &s.Aimed }) || less
	less = r.removeMachines("Nodes") || less
	less = r.removeMachines("Resources") || less
	less = shorten(r, func(s *scenario.Scenario) *[]network.Cut { return &s.Network.Cuts }) || less
	less = shorten(r, func(s *scenario.Scenario) *[]network.Rule { return &s.Network.Rules }) || less
	less = shorten(r, func(s *scenario.Scenario) *[]string { return &s.Lock.Flaws }) || less
	for i := range r.best.Network.Cuts {
		less = shorten(r, func(s *scenario.Scenario) *[]string { return &s.Network.Cuts[i].From }) || less
		less = shorten(r, func(s *scenario.Scenario) *[]string { return &s.Network.Cuts[i].To }) || less
	}
	for i := range r.best.Clients {
		less = shorten(r, func(s *scenario.Scenario) *[]scenario.Step { return &s.Clients[i].Steps }) || less
	}
	for _, link := range slices.Sorted(maps.Keys(r.best.Network.Paths)) {
		less = r.try(func(s *scenario.Scenario) { delete(s.Network.Paths, link) }) || less
	}
	return less
}

// shorten removes elements from a list.
func shorten[T any](r *shrinker, list func(*scenario.Scenario) *[]T) bool {
	return r.removePieces(func() int { return len(*list(&r.best)) }, func(s *scenario.Scenario, from, to int) {
		*list(s) = slices.Delete(*list(s), from, to)
	})
}

// removePieces removes elements from a list with that length: first all, then in pieces of half
// its length, a quarter, and so on down to single elements.
func (r *shrinker) removePieces(length func() int, remove func(s *scenario.Scenario, from, to int)) (less bool) {
	for size := length(); size > 0; size /= 2 {
		for from := 0; from < length(); {
			if r.try(func(s *scenario.Scenario) { remove(s, from, min(from+size, length())) }) {
				less = true
			} else {
				from += size
			}
		}
	}
	return less
}

// machines returns the names in a list of machines: "Clients", "Nodes" or "Resources".
func machines(s *scenario.Scenario, list string) (names []string) {
	v := reflect.ValueOf(s).Elem().FieldByName(list)
	for i := range v.Len() {
		names = append(names, v.Index(i).FieldByName("Name").String())
	}
	return names
}

// removable returns those of a list that are no hosts. The code needs these.
func removable(s *scenario.Scenario, list string) []string {
	return slices.DeleteFunc(machines(s, list), func(name string) bool { return slices.Contains(s.Hosts(), name) })
}

// maxChoices is how many machines there may be if every subset of them is to be tried.
const maxChoices = 8

// removeMachines removes machines from a list of them.
func (r *shrinker) removeMachines(list string) (less bool) {
	names := func() []string { return removable(&r.best, list) }
	if len(names()) > maxChoices {
		less = r.removePieces(func() int { return len(names()) - r.least[list] }, func(s *scenario.Scenario, from, to int) { remove(s, names()[from:to]) })
	}
	return r.chooseMachines(list, r.best.Seed) || less
}

// chooseMachines looks for the smallest subset of a few machines with which the scenario fails
// with that seed.
func (r *shrinker) chooseMachines(list string, seed uint64) bool {
	names := removable(&r.best, list)
	if len(names) > maxChoices {
		return false
	}
	for size := r.least[list]; size < len(names); size++ {
		for choice := range uint(1) << len(names) {
			if bits.OnesCount(choice) == size && r.try(func(s *scenario.Scenario) {
				s.Seed = seed
				var gone []string
				for i, name := range names {
					if choice>>i&1 == 0 {
						gone = append(gone, name)
					}
				}
				remove(s, gone)
			}) {
				return true
			}
		}
	}
	return false
}

// remove removes machines by name, and everything that refers to them: faults, cuts, rules,
// links, aliases, and writes to a resource.
func remove(s *scenario.Scenario, names []string) {
	gone := func(name string) bool { return slices.Contains(names, name) }
	for _, n := range s.Nodes {
		if gone(n.Alias) {
			names = append(slices.Clip(names), n.Name)
		}
	}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n scenario.Node) bool { return gone(n.Name) })
	s.Clients = slices.DeleteFunc(s.Clients, func(c scenario.Client) bool { return gone(c.Name) })
	s.Resources = slices.DeleteFunc(s.Resources, func(r scenario.ResourceConfig) bool { return gone(r.Name) })
	s.Faults = slices.DeleteFunc(s.Faults, func(f scenario.Fault) bool { return gone(f.On) })
	s.Aimed = slices.DeleteFunc(s.Aimed, func(a scenario.Aimed) bool { return gone(a.On) })
	for i := range s.Clients {
		c := &s.Clients[i]
		c.Steps = slices.DeleteFunc(c.Steps, func(st scenario.Step) bool { return gone(st.To) })
	}
	n, clients, others := &s.Network, machines(s, "Clients"), append(machines(s, "Nodes"), machines(s, "Resources")...)
	n.Rules = slices.DeleteFunc(n.Rules, func(r network.Rule) bool { return gone(r.From) || gone(r.To) })
	for i := range n.Cuts {
		n.Cuts[i].From, n.Cuts[i].To = slices.DeleteFunc(n.Cuts[i].From, gone), slices.DeleteFunc(n.Cuts[i].To, gone)
	}
	n.Cuts = slices.DeleteFunc(n.Cuts, func(c network.Cut) bool { // those that separate no machines any more
		return network.Config{Cuts: []network.Cut{c}}.Check(clients, others) != nil
	})
	maps.DeleteFunc(n.Paths, func(link string, _ network.Path) bool {
		from, to, _ := strings.Cut(link, ">")
		return gone(from) || gone(to)
	})
}
