package notes

import "driftlock/clock"

// A PortUse says what a run has done with one port number of its clients.
type PortUse struct {
	IsDialled bool
	Listeners uint64         // a bit for each client that has listened on it
	UpAt      clock.Duration // when the last of those clients first did
}

// Listen notes that a client listens on a port.
func (n *Notes) Listen(client, port int, at int64) {
	n.changePort(port, func(use *PortUse) {
		if use.Listeners>>client&1 == 0 {
			use.Listeners |= 1 << client
			use.UpAt = clock.Duration(at)
		}
	})
}

// Dial notes that a machine dials a port of a client.
func (n *Notes) Dial(port int) { n.changePort(port, func(use *PortUse) { use.IsDialled = true }) }

func (n *Notes) changePort(port int, change func(*PortUse)) {
	if n == nil {
		return
	}
	if n.Ports == nil {
		n.Ports = map[int]PortUse{}
	}
	use := n.Ports[port]
	change(&use)
	n.Ports[port] = use
}

// UpAt returns when the clients were listening on all ports that were dialled, and whether any has listened on such a port.
func (n *Notes) UpAt() (at clock.Duration, isUp bool) {
	for _, use := range n.Ports { // Deterministic: the order does not show in a maximum.
		if use.IsDialled && use.Listeners != 0 {
			at, isUp = max(at, use.UpAt), true
		}
	}
	return at, isUp
}
