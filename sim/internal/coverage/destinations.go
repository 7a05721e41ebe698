package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// A connection to a server doesn't show that the code gets any work done there. Say a client has the wrong password. It
// dials the server A in every run, but each of its commands is refused. The test then fails with:
//
//	the code called the Redis server A, but no data command succeeded there
//
// This file notes for each server, fake and host that the code calls whether a call has worked. An error, a handshake and
// a timeout don't count.

var destinationAnalyzer = analyzer{
	observe:  func(e *Evidence, r run) { e.Called.addDestinations(r) },
	warnings: func(c *Coverage) Warnings { return c.Called.Destinations.warnings() },
}

type destinationUse struct {
	Destinations  destinations `json:"destinations,omitzero"`
	FaultFreeRuns int          `json:"calm_runs,omitzero"` // without any fault
}

// A Destination is what the runs have shown about one such machine, or about one Redis command, such as GET.
type Destination struct {
	Kind DestinationKind `json:"kind"`

	Runs                  int  `json:"runs,omitzero"`        // in which the code has called it
	IsCalledWithoutFaults bool `json:"called_calm,omitzero"` // one of those runs had no faults
	MustWork              bool `json:"must_work,omitzero"`   // in a service, a destination that only returns errors fails the test
	HasWorked             bool `json:"worked,omitzero"`      // a data command has succeeded, a handler has run, or a host has replied
	IsAsked               bool `json:"asked,omitzero"`       // the code has sent a data command
	IsPinged              bool `json:"pinged,omitzero"`      // a PING or INFO has succeeded, or a handshake got an allowed error

	Error string `json:"error,omitzero"` // an error reply that no fault has caused
}

// A DestinationKind says what a Destination is.
type DestinationKind string

const (
	redisServer  DestinationKind = "server"
	redisCommand DestinationKind = "command"
	fakeServer   DestinationKind = "fake" // the fakes on one server
	httpHost     DestinationKind = "http-host"
	otherHost    DestinationKind = "host"
)

var (
	// handshakes are the Redis commands that only prepare a connection, find a server, or frame other commands.
	handshakes = strings.Fields("HELLO AUTH CLIENT SELECT READONLY READWRITE QUIT RESET CLUSTER SENTINEL COMMAND ASKING " +
		"SCRIPT MULTI DISCARD WATCH UNWATCH")

	// pings are the commands that ask about the server itself.
	pings = strings.Fields("PING ECHO INFO TIME CONFIG ROLE")
)

// destinations are by their name, which is also that for simtest.AllowErrors.
type destinations map[string]Destination

func (all *destinations) add(name string, d Destination) { addAt(all, name, d) }

// A destinationReader finds the destinations in the calls of one run.
type destinationReader struct {
	history *history.History
	notes   *notes.Notes   // says whether the client still waited for each reply, and where HTTP handlers have run
	config  *config.Config // says which errors the test allows. A call with such an error counts as if it had worked

	called destinations // the result
}

// addDestinations adds the machines and commands that a run has called.
func (e *destinationUse) addDestinations(r run) {
	if !r.HasWorkload {
		return
	}
	h, isFaultFree := r.History, r.IsFaultless()
	e.FaultFreeRuns += oneIf(isFaultFree)
	reader := destinationReader{history: h, notes: &r.Notes, config: r.Config, called: calledServers(h)}
	for n := range h.Calls {
		switch c := &h.Calls[n]; {
		case event.IsToFake(c):
			reader.addFakeCall(n)
		case c.IsCommand():
			reader.addCommand(n)
		case c.ToPeer && !event.StaysOnMachine(h, c) && event.Callee(h, c).Host && !event.IsToStore(h, c):
			reader.addRequest(n)
		}
	}
	for name, d := range reader.called {
		d.Runs, d.IsCalledWithoutFaults, d.MustWork = 1, isFaultFree, rules.IsService(&h.Scenario)
		if !r.Config.MayFail(name) && !r.Config.MayFail(name+":6379") {
			e.Destinations.add(name, d)
		}
	}
}

// calledServers returns the servers that have got any message. The requests of p.Lock are data commands.
func calledServers(h *history.History) (called destinations) {
	servers := make([]Destination, len(h.Scenario.Nodes))
	for i := range h.All {
		e := &h.All[i]
		switch isToServer := 0 <= e.Node && int(e.Node) < len(servers); {
		case isToServer && e.Kind == history.Sent && e.Op == lockop.OpCommand:
			servers[e.Node].Kind = redisServer
		case isToServer && e.Kind == history.Executed && !event.IsCommand(e):
			servers[e.Node].HasWorked = true
		}
	}
	roles := event.RolesOf(h)
	for i, d := range servers {
		if name := h.Scenario.Nodes[i].Name; d.Kind != "" && roles.IsRedis(name) {
			called.add(name, d)
		}
	}
	return called
}

// wasAnswered reports whether the nth call has got a reply other than an error, before its client gave up.
func (r *destinationReader) wasAnswered(n int) bool {
	result := r.history.Calls[n].Result
	return (result == history.Succeeded || result == history.Nothing) && r.notes.Call(n).GaveUp == 0
}

// serverOf returns the name of the server that a call has gone to.
func (r *destinationReader) serverOf(c *history.Call) string {
	return r.history.Scenario.Place(int(r.history.Event(c.Step).Node))
}

// addCommand adds the nth call, which is a Redis command.
func (r *destinationReader) addCommand(n int) {
	c := &r.history.Calls[n]
	hasSucceeded := r.wasAnswered(n) && c.Reply != "QUEUED"
	hasAllowedError := c.Result == history.Errored && (r.config.MayFail(commandName(c)) || r.config.Allows(c.Text))
	d := Destination{Kind: redisServer}
	if c.Result == history.Errored && !hasAllowedError {
		d.Error = c.Name + ": " + replyAt(c)
	}
	switch {
	case slices.Contains(handshakes, c.Name), isSentinelChannel(c):
		d.IsPinged = hasAllowedError // the test expects the code to get no further
	case slices.Contains(pings, c.Name):
		d.IsPinged = hasSucceeded || hasAllowedError
	default:
		d.IsAsked, d.HasWorked = true, hasSucceeded || hasAllowedError
		if c.Script == "" { // never_worked.go checks scripts
			r.called.add(c.Name, Destination{Kind: redisCommand, HasWorked: d.HasWorked, Error: d.Error})
		}
	}
	r.called.add(r.serverOf(c), d)
}

// addFakeCall adds the nth call, which sim.Call has made. The fakes count apart from Redis on the same server.
func (r *destinationReader) addFakeCall(n int) {
	c := &r.history.Calls[n]
	d := Destination{Kind: fakeServer, HasWorked: r.wasAnswered(n) && !c.Trip.IsRefused}
	if c.Trip.IsRefused {
		d.Error = c.Key + " → " + c.Reply
	}
	r.called.add("the fake on "+r.serverOf(c), d)
}

// isSentinelChannel reports whether a client only subscribes to the news of a sentinel.
func isSentinelChannel(c *history.Call) bool {
	return strings.HasSuffix(c.Name, "SUBSCRIBE") && strings.Contains(c.Text, " +")
}

// addRequest adds the nth call, which is a request to a host.
func (r *destinationReader) addRequest(n int) {
	h, c := r.history, &r.history.Calls[n]
	isOneWay := c.Name == scenario.CallSend && c.Trip.Served.Happened() && !r.notes.Call(n).IsAwaited
	host := event.Callee(h, c).Name
	d := Destination{Kind: otherHost, HasWorked: c.Result != history.Unanswered || isOneWay}
	if r.config.HTTPPorts[host] != "" {
		id := int(h.Event(c.Step).Node) - h.Scenario.PlaceOf(0) // of the host among the clients
		d = Destination{Kind: httpHost, HasWorked: r.notes.Handlers>>id&1 == 1}
	}
	address, _, _ := strings.Cut(c.Key, "/")
	d.HasWorked = d.HasWorked || r.config.MayFail(address) || r.config.MayFail("HTTP to "+address)
	r.called.add(host, d)
}

// lack returns a clause that says which evidence a destination lacks, or "". A client may only greet a server, and
// work with another: as it does with a sentinel, a spare, or a node of a cluster that has none of its keys.
func (all destinations) lack(name string) string {
	d := all[name]
	switch {
	case d.HasWorked:
		return ""
	case d.Kind == httpHost:
		return fmt.Sprintf("the code called %s, but its handler never ran", name)
	case d.Kind == fakeServer:
		return fmt.Sprintf("the code called %s, but got only errors", name)
	case d.Kind == otherHost:
		return fmt.Sprintf("the code called %s, but never got a reply", name)
	case d.Kind == redisCommand:
		return prose.If(d.Error != "", name+" never succeeded")
	case !d.IsAsked && d.Error == "" && (d.IsPinged || all.hasWorkingServer()):
		return ""
	}
	return fmt.Sprintf("the code called the Redis server %s, but no data command succeeded there", name)
}

func (all destinations) hasWorkingServer() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(d Destination) bool {
		return d.Kind == redisServer && (d.HasWorked || d.IsPinged)
	})
}

func (d Destination) advice(name string) string {
	return prose.If(d.Error != "", "The error: "+d.Error+"\n") +
		fmt.Sprintf("If the code works without it, pass the option simtest.AllowErrors(%q).", name)
}

// unworkedDestination finds a destination that lacks evidence, if that fails the test. Any other lack is only a warning.
func unworkedDestination(e *Evidence, _ Claim) *Inconclusive {
	all := e.Called.Destinations
	for _, name := range slices.Sorted(maps.Keys(all)) {
		d := all[name]
		isOnlyPinged := d.IsPinged && !d.IsAsked // as by a health check, so it has no work to do
		isNeeded := d.Kind == httpHost || d.Kind == fakeServer || d.Kind == redisServer && !isOnlyPinged

		// A destination that the code calls only during faults may have been out of reach each time. That is no excuse if it
		// has answered with an error, or if the space has no run without faults, and the code calls it in every run.
		isAlwaysCalled := d.Runs >= max(e.Runs, EnoughRuns) && e.Called.FaultFreeRuns == 0
		hadChance := d.IsCalledWithoutFaults || d.Error != "" || isAlwaysCalled

		if lack := all.lack(name); lack != "" && d.MustWork && isNeeded && hadChance {
			return &Inconclusive{What: lack, Advice: d.advice(name)}
		}
	}
	return nil
}

// warnings are for the missing evidence that has not failed the test.
func (all destinations) warnings() (list Warnings) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		d, lack := all[name], all.lack(name)
		if lack == "" {
			continue
		}
		text := strings.ToUpper(lack[:1]) + lack[1:] + ". " + d.advice(name)
		w := Warning{Name: rules.NoEvidence, Text: text, ByChance: !d.IsCalledWithoutFaults}
		if d.Kind == redisCommand {
			w.Name = rules.FailingCommand
		}
		list = append(list, w)
	}
	return list
}
