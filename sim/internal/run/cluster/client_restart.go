package cluster

import "driftlock/sim/scenario"

// Peers is notified of what ends the connections between clients. It is for a driver.
type Peers interface {
	Exited(*Client) // its program has ended, and its machine closes the connections
	Reset(*Client)  // by a fault, or because the other ends learn that its program is gone
}

// Current returns the latest program of a client of the scenario.
func (c *Cluster) Current(id int) *Client { return c.current[id] }

// Restart returns a new program on the machine of one that has ended. It has no connections, and goes on with the
// numbers of its messages.
func (c *Cluster) Restart(id int) *Client {
	old, client := c.current[id], c.addClient(id, c.Scenario.Faults)
	client.sent, client.setups, client.pushes = old.sent, old.setups, old.pushes
	old.forgetConnections() // the machine is back, and refuses what the servers send
	c.current[id] = client
	return client
}

// Observer returns a program that no fault hits, beside those of the first client.
func (c *Cluster) Observer() *Client {
	client := c.addClient(0, nil)
	client.sent, client.setups = c.Clients[0].sent, c.Clients[0].setups
	return client
}

func (c *Cluster) addClient(id int, faults []scenario.Fault) *Client {
	client := &Client{cluster: c, ID: id, Slot: len(c.Clients)}
	client.reset(&c.Scenario.Clients[id], faults)
	c.Clients = append(c.Clients, client)
	return client
}

// Await is Schedule for something that the run must wait for.
func (c *Cluster) Await(at int64, f func()) {
	c.pending++
	c.Schedule(at, func() {
		c.pending--
		f()
	})
}

// CloseStreams tells the servers that the connections of a program have ended with it.
func (c *Client) CloseStreams() {
	c.endStreams()
	if peers := c.cluster.Peers; peers != nil {
		peers.Exited(c)
	}
}

// forgetConnections is CloseStreams for a program that may have crashed.
func (c *Client) forgetConnections() {
	c.endStreams()
	c.resetPeers()
}

func (c *Client) endStreams() {
	for _, s := range c.streams {
		s.end()
	}
	c.streams = nil
}

func (c *Client) resetPeers() {
	if peers := c.cluster.Peers; peers != nil {
		peers.Reset(c)
	}
}

// resetConnections ends the connections of a client. Requests that are in flight still arrive, and their replies do not.
func (c *Client) resetConnections() {
	for _, s := range c.streams {
		s.reset()
	}
	c.streams = nil
	c.resetPeers()
	for i := range c.connections {
		if connection := &c.connections[i]; connection.busy && c.NextRun(c.cluster.Now) == c.cluster.Now {
			connection.giveUp()
		}
	}
}

// heal ends the connections that a fault has silenced, as TCP's keepalive would in time. Otherwise code that waits
// for a push could never recover. Only a test that asks for it gets one that stays silent.
func (c *Cluster) heal() {
	for _, client := range c.Clients {
		if client.Dead {
			client.forgetConnections()
		}
		for _, s := range client.streams {
			if s.cut && !s.silent {
				s.reset()
			}
		}
	}
}
