package timeline

import (
	"fmt"
	"slices"
	"time"

	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/scenario"
)

// This file is about one-way messages between peers: those of sim.Mailbox, and writes to a TCP port that never replies.

// markOneWay finds the messages. A port that has replied once speaks a protocol with replies, so a missing reply is news there.
func (c *Timeline) markOneWay() {
	replies := map[string]bool{} // by address
	for _, r := range c.Requests {
		if r.Name == scenario.CallSend && r.Returned.Happened() {
			replies[r.Key] = true
		}
	}
	for _, r := range c.Requests {
		r.IsOneWay = r.Name == scenario.CallSend && !replies[r.Key]
	}
}

// Fate says what became of a one-way message, as in "lost in the network". It is "" for a message that was delivered once.
func (r *Request) Fate() string {
	mail := r.Trip.Mail
	switch {
	case mail.Again > 0:
		return fmt.Sprint("received again at ", time.Duration(mail.Again).Round(time.Millisecond))
	case r.Served.Happened():
		return ""
	case mail.Loss == callinfo.LostInNetwork:
		return "lost in the network"
	case mail.Loss == callinfo.ReceiverDown:
		return "lost because the receiver was down"
	case mail.Loss == callinfo.MailboxFull:
		return "lost because the mailbox was full"
	}
	return "never received"
}

// WithFate returns the text of a one-way message, followed by its Fate.
func (r *Request) WithFate() string {
	if fate := r.Fate(); fate != "" {
		return r.Text + ", " + fate
	}
	return r.Text
}

// isMissing reports whether a request is a one-way message that was never delivered.
func (r *Request) isMissing() bool { return r.IsOneWay && !r.Served.Happened() }

// addCheckedMessages ranks the messages that the failing machine received at the instant of its failure. The last of them is
// seen, but any may be to blame, so all are marked as checked. If there are too many to list, none is.
func (k *ranking) addCheckedMessages(seen *Request) {
	const most = 8
	var together []*Request
	for _, r := range k.before {
		if r.IsOneWay && r.To == seen.To && r.Served.Happened() && r.Served.At == seen.Served.At {
			together = append(together, r)
		}
	}
	for _, r := range together {
		r.Checked = len(together) <= most
	}
	k.add(together[max(0, len(together)-most):]...)
}

// addLastMessages ranks the messages on which the peers' beliefs rest: where the last series of losses began, the last late
// message, and the last message that each peer received from each other peer.
func (k *ranking) addLastMessages() {
	disturbed := k.disturbed()
	k.add(last(disturbed, (*Request).isMissing))
	k.add(last(disturbed, func(r *Request) bool { return r.IsOneWay && r.IsLate() }))
	isReported := map[[2]int]bool{}
	for _, r := range slices.Backward(k.before) {
		link, isToItself := [2]int{r.Client, r.To}, r.To == k.h.Scenario.PlaceOf(r.Client)
		if r.IsOneWay && r.Served.Happened() && !isToItself && !isReported[link] {
			isReported[link] = true
			k.add(r)
		}
	}
}
