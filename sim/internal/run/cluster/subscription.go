package cluster

import (
	"slices"

	"driftlock/sim/network"
)

// A Subscription tells a client of each release that deletes a key, on any server. Each notification crosses the
// network, so it may be late or lost. Subscribing takes no time.
type Subscription struct {
	Key      string
	Released func() // called on arrival, even if the client is paused or dead

	// OnFairnessRequest is called in the same way with the Plea of a request: see redlock.WithTurns. It may be nil.
	OnFairnessRequest func(fairnessRequest string)

	client *Client
}

// Subscribe begins a subscription of the client.
func (c *Client) Subscribe(s *Subscription) {
	s.client = c
	c.cluster.subscriptions = append(c.cluster.subscriptions, s)
}

// Unsubscribe ends a subscription. Notifications that are in flight still arrive.
func (c *Client) Unsubscribe(s *Subscription) {
	c.cluster.subscriptions = slices.DeleteFunc(c.cluster.subscriptions, func(o *Subscription) bool { return o == s })
}

// publish sends a server's notification of a fairness request, or of a release if that text is empty. It returns the
// number of subscribers, as SPUBLISH does.
func (c *Cluster) publish(server int, key, fairnessRequest string) (listeners int) {
	for _, s := range c.subscriptions {
		if s.Key != key || fairnessRequest != "" && s.OnFairnessRequest == nil {
			continue
		}
		listeners++
		arrive := s.Released
		if fairnessRequest != "" {
			arrive = func() { s.OnFairnessRequest(fairnessRequest) }
		}
		s.client.pushes++
		m := network.Message{Client: s.client.ID, Node: server, Nth: firstPush + s.client.pushes, Reply: true}
		if delivery := c.net.Send(c.Now, m); !delivery.Lost {
			c.Schedule(delivery.At, arrive)
		}
	}
	return listeners
}
