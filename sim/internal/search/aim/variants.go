package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/search/margin"
)

// This file lists the variants of each piece of work. A piece of work is the call stack that marks it. The same lines may
// take "job-1" and "job-2" with settings from a table, or draw their TTL, so one measurement does not stand for all that
// they do.

// MaxVariants is how many variants of one piece of work are measured for each difference. Each costs some sixty runs, and
// a lock for each order has no end of names. Differences are counted apart, so that such names can't crowd out another
// role or TTL.
const MaxVariants = 12

// promptVariants is how many of those are measured in their turn. The others come after all faults.
const promptVariants = 3

// A difference is what sets a variant apart from the earlier ones of its piece of work.
type difference uint8

const (
	newName     difference = iota // the first name of its pattern, as "export" is beside "mail"
	similarName                   // "job-8" beside "job-7"
	otherTTL                      // a similar name, with a lock key of another TTL
	otherRole                     // a further client marks the same name from other lines, as the writer of a cache does
	otherInputs                   // the code has drawn a value that no variant has had
)

// A workVariant is one way in which the code does a piece of work. It gets a measurement of its own.
type workVariant struct {
	target.WorkKind
	difference
	first  *workVariant      // the variant with the first name of its pattern, which may be itself
	holder int               // a client, or margin.AnyHolder
	inputs savedinput.Inputs // with which each client gets to the work
	ttl    clock.Duration

	isByUser   bool // only users do the work in the run that has shown it
	isShared   bool // the section may have several holders
	isOptional bool // see searchplan.Entry.IsVariant
	canWait    bool // it is optional, and several like it are measured first

	// Only a first variant has these.
	piece  *piece
	roles  []role
	values map[savedinput.Value]bool // that runs have drawn on their way to the work
}

// A piece is the work that one call stack marks.
type piece struct {
	variants []*workVariant    // those that are measured
	rest     *searchplan.Entry // counts the others; nil: there are none
}

// addVariant plans the measurement of a variant, or only counts it if it is beyond the cap. It reports whether it has
// planned it.
func (wi *workIndex) addVariant(v *workVariant) bool {
	p, alike := v.first.piece, 0
	for _, other := range p.variants {
		if other.difference == v.difference {
			alike++
		}
	}
	if alike >= MaxVariants {
		wi.countVariant(v)
		return false
	}
	v.canWait = v.isOptional && alike >= promptVariants
	p.variants = append(p.variants, v)
	wi.margins.planMargin(v)
	return true
}

// countVariant counts a variant that is not measured. Deepen measures it if it has a name of its own that is not drawn,
// because only those are known to be few.
func (wi *workIndex) countVariant(v *workVariant) {
	p := v.first.piece
	if p.rest == nil {
		p.rest = wi.agenda.Plan.Add(&searchplan.Entry{Subject: searchplan.Work, Name: p.variants[0].Name, IsVariant: true})
		p.rest.State, p.rest.Reason = searchplan.Counted, searchplan.Capped
	}
	p.rest.Variants++
	if v.isOptional || wi.agenda.isOver {
		return
	}
	isOurs := wi.agenda.deal(&searchplan.Entry{Subject: searchplan.Work, Name: v.Name}, priority{})
	wi.agenda.forDeepen(func() {
		p.rest.Variants--
		if isOurs {
			wi.margins.planMargin(v)
		}
	})
}

// seeNewName adds the variant for the first name of a pattern.
func (wi *workIndex) seeNewName(r *outcome.Outcome, w target.Mark) {
	if wi.pieces[w.Stack] == nil {
		wi.pieces[w.Stack] = new(piece)
	}
	v := &workVariant{WorkKind: target.WorkKind{Work: w.Work, Stack: w.Stack}, holder: margin.AnyHolder, ttl: r.TTLBefore(w)}
	v.first, v.piece, v.values = v, wi.pieces[w.Stack], map[savedinput.Value]bool{}
	hasPattern := func(other *workVariant) bool { return other.Pattern() == w.Pattern() }
	v.isOptional = slices.ContainsFunc(wi.firsts, hasPattern) || wi.mayHaveDrawnName(r, w)
	isByOther := func(other target.Mark) bool { return v.Has(other) && !r.Scenario.Clients[other.Client].User }
	v.isByUser = !slices.ContainsFunc(r.Marks(), isByOther)
	v.isShared = event.SectionLimit(r.History, w.Event) > 1
	v.inputs = wi.draws.inputsThatReach(r, w)
	v.noteValues(firstValues(r, w))
	if wi.addVariant(v) {
		wi.firsts = append(wi.firsts, v)
		wi.draws.noteInputs(r, v.inputs)
	}
}

// further returns a variant that stands for the name of a mark alone.
func (wi *workIndex) further(first *workVariant, d difference, r *outcome.Outcome, w target.Mark) *workVariant {
	return &workVariant{
		WorkKind:   target.WorkKind{Work: w.Work, Stack: w.Stack, IsExact: true},
		difference: d, first: first, holder: margin.AnyHolder, inputs: wi.draws.inputsThatReach(r, w), isOptional: true,
	}
}

// seeSimilarName adds the variant for a further name of a pattern.
func (wi *workIndex) seeSimilarName(first *workVariant, r *outcome.Outcome, w target.Mark) {
	v := wi.further(first, similarName, r, w)
	if wi.agenda.isOver || !target.HasRivals(&r.Scenario) {
		wi.countVariant(v)
		return
	}
	v.ttl = r.TTLBefore(w)
	hasTTL := func(other *workVariant) bool {
		hasSimilarName := other == first || other.first == first && (other.difference == similarName || other.difference == otherTTL)
		return hasSimilarName && (other.ttl == v.ttl || isSimilar(other.ttl, v.ttl))
	}
	if !slices.ContainsFunc(first.piece.variants, hasTTL) {
		v.difference = otherTTL
	}
	wi.addVariant(v)
}

// seeInputs adds a variant for each name pattern that a fault-free run reaches with a new value. It does so only if the
// test asks for margins.
func (wi *workIndex) seeInputs(r *outcome.Outcome) {
	isWanted := wi.scope.Options.MinMargin != nil || wi.scope.OnlyMargin
	if r.Notes.Inputs == nil || !isWanted || !target.HasRivals(&r.Scenario) {
		return
	}
	marks := r.Marks()
	for _, first := range wi.firsts {
		i := slices.IndexFunc(marks, first.Has)
		if i < 0 || !first.noteValues(firstValues(r, marks[i])) {
			continue
		}
		wi.addVariant(wi.further(first, otherInputs, r, marks[i]))
	}
}

// noteValues reports whether any of the values is new.
func (first *workVariant) noteValues(values []savedinput.Value) (hasNew bool) {
	for _, value := range values {
		hasNew = hasNew || !first.values[value]
		first.values[value] = true
	}
	return hasNew
}

// A role is the first client that has marked a name from some lines.
type role struct {
	client int
	stack  uint64
}

// usualHolders is how many clients a measurement takes as the holder anyway, because it needs two seeds.
const usualHolders = 2

// seeRoles notes the roles of a fault-free run, and adds a variant for each that the usual holders don't have.
func (wi *workIndex) seeRoles(r *outcome.Outcome) {
	marks := r.Marks()
	slices.SortStableFunc(marks, func(a, b target.Mark) int { return int(a.Client - b.Client) })
	for _, first := range wi.firsts {
		for _, w := range marks {
			client := int(w.Client)
			isKnown := func(other role) bool { return other.stack == w.Stack || other.client == client }
			if slices.ContainsFunc(first.roles, isKnown) || w.Work != first.Work || r.Scenario.Clients[client].Host {
				continue
			}
			first.roles = append(first.roles, role{client, w.Stack})
			if client >= usualHolders && len(first.roles) > 1 {
				wi.addVariant(&workVariant{
					WorkKind: first.WorkKind, difference: otherRole, first: first, holder: client, inputs: first.inputs, isOptional: true,
				})
			}
		}
	}
}

// clients returns how many a run needs so that it has each role, and whether there are several roles.
func (v *workVariant) clients() (_ int64, hasRoles bool) {
	if v.difference == similarName || v.difference == otherTTL { // the roles are those of another name
		return usualHolders, false
	}
	clients := usualHolders
	for _, r := range v.first.roles {
		clients = max(clients, r.client+1)
	}
	return int64(clients), len(v.first.roles) > 1
}

// mayHaveDrawnName reports whether new work is marked by lines that have had enough other names, in a run with inputs.
func (wi *workIndex) mayHaveDrawnName(r *outcome.Outcome, w target.Mark) bool {
	isOther := func(k *workVariant) bool { return w.Stack != 0 && k.Stack != w.Stack }
	return r.Notes.Inputs != nil && len(slices.DeleteFunc(slices.Clone(wi.firsts), isOther)) >= namesPerStack
}
