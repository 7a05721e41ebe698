package notes

import "slices"

// A PathUse says what the machines of a run have done with a real file or folder.
type PathUse struct {
	Machines  []string // in the order of their first use
	IsCreated bool     // by one of those machines, in this run
	IsWritten bool     // likewise, but an earlier run may have created it
}

// AddPath notes that a machine uses a path.
func (n *Notes) AddPath(path, machine string, creates, writes bool) {
	if n == nil || len(n.Paths) >= maxNotes {
		return
	}
	if n.Paths == nil {
		n.Paths = map[string]PathUse{}
	}
	use := n.Paths[path]
	use.IsCreated = use.IsCreated || creates
	use.IsWritten = use.IsWritten || writes
	if !slices.Contains(use.Machines, machine) {
		use.Machines = append(use.Machines, machine)
	}
	n.Paths[path] = use
}
