package config

import (
	"maps"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/scenario"
)

// A Store is the server of a host that keeps the clients' data, and may keep their leases. Its own package knows its
// protocol. The simulator treats its clock like that of a Redis server.
type Store interface {
	Product() string // with its major version, as in "PostgreSQL 15"
	Port() int
	Hint() string // why clients may connect and send no request

	// Reserve prepares the store for a run, which has it to itself until release. An error of either fails the run.
	Reserve() (release func() error, err error)

	// Converse is called for each connection to the port.
	Converse() Conversation
}

// An Adviser is a Store that knows the remedy for some of its errors.
type Adviser interface {
	// Advice returns the text to append to the message of an error, or "".
	Advice(message string) string
}

// A Conversation tells calls and their replies from the bytes of a connection.
type Conversation interface {
	// Sent gets each write of the client. It returns the Name, Key, Text and Access of the call that this makes, if any.
	Sent(b []byte) (_ history.Call, isCall bool)

	// Answered gets each write of the store, and returns the answers that it completes, in the order of their calls.
	Answered(b []byte) []Answer
}

// An Answer is a store's reply to a call. The Result Errored is for a call that can never work.
type Answer struct {
	Reply     string
	Result    history.Result
	Wrote     bool           // it has changed rows, or has rolled back such changes
	IsRefused bool           // the reply is an error
	Truth     callinfo.Truth // of the first statement

	// Unannounced is a call that has failed and that Sent has not returned, as when it was prepared. It is mostly nil.
	Unannounced *history.Call
}

// AddStore makes a host a store.
func (r *Config) AddStore(host string, s Store) {
	if r.Stores == nil {
		r.Stores = map[string]Store{}
	}
	r.Stores[host] = s
}

// StoreNames returns the names of the hosts that are stores, sorted.
func (r *Config) StoreNames() []string { return slices.Sorted(maps.Keys(r.Stores)) }

// Products returns the Product of each store, by the name of its host.
func (r *Config) Products() map[string]string {
	products := map[string]string{}
	for _, host := range r.StoreNames() {
		products[host] = r.Stores[host].Product()
	}
	return products
}

// WithHosts returns a scenario that has the hosts of the test, and says which of them are stores and users.
func (r *Config) WithHosts(sc scenario.Scenario) scenario.Scenario {
	for _, name := range r.Hosts {
		if !slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == name }) {
			sc.Clients = append(slices.Clip(sc.Clients), scenario.Client{Name: name, Host: true}) // it has no faults
		}
	}
	for i, c := range sc.Clients {
		if c.Host && c.Store != r.Products()[c.Name] {
			sc.Clients = slices.Clone(sc.Clients)
			sc.Clients[i].Store = r.Products()[c.Name]
		}
		if isUser := slices.Contains(r.Users, c.Name); c.Host && c.User != isUser && slices.Contains(r.Hosts, c.Name) {
			sc.Clients = slices.Clone(sc.Clients)
			sc.Clients[i].User = isUser
			if isUser {
				spare(&sc, &sc.Clients[i])
			}
		}
	}
	return sc
}

// spare removes the clock errors and faults that a user has got as a host, as from Space.Hosts. Users have none.
func spare(sc *scenario.Scenario, user *scenario.Client) {
	user.Clock = scenario.Clock{}
	sc.Faults = slices.DeleteFunc(slices.Clone(sc.Faults), func(f scenario.Fault) bool {
		return f.On == user.Name && f.Kind != fault.Reset
	})
	sc.Aimed = slices.DeleteFunc(slices.Clone(sc.Aimed), func(a scenario.Aimed) bool {
		return a.On == user.Name && fault.Aimed(a.Kind).HitsProgram()
	})
}
