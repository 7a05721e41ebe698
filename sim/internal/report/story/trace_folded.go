package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/scenario"
)

// foldedCalls are the calls that one line of a trace stands for.
type foldedCalls []foldedCall

// A foldedCall is a client's command, and the servers that have given it one reply.
type foldedCall struct {
	client   string
	text     string // the name of the command, with its reply
	servers  []string
	isOneWay bool
}

// add adds a call. Its request is nil if the call sends no message.
func (list *foldedCalls) add(client, server string, call *history.Call, r *timeline.Request) {
	text, isOneWay := event.NameOf(call), r != nil && r.IsOneWay
	switch {
	case !isOneWay:
		text += " → " + cmp.Or(call.Reply, "no reply")
	case !r.Served.Happened():
		text += ", " + r.Fate()
	}
	i := slices.IndexFunc(*list, func(c foldedCall) bool { return c.client == client && c.text == text })
	if i < 0 {
		i = len(*list)
		*list = append(*list, foldedCall{client: client, text: text, isOneWay: isOneWay})
	}
	(*list)[i].servers = append((*list)[i].servers, server)
}

// summary returns the line for so many requests. It repeats the replies if they are short, as the votes of a lock are.
// It names the clients, because the line above it may be a request of another client.
func (list foldedCalls) summary(requests int) string {
	const longestList = 120
	var texts, clients, servers []string
	noun, ending := "message", "delivered or lost as before"
	for _, c := range list {
		texts = append(texts, fmt.Sprintf("%s to %s: %s", c.client, distinctNames(c.servers), c.text))
		clients = append(clients, c.client)
		servers = append(servers, c.servers...)
		if !c.isOneWay {
			noun, ending = "request", "with the same replies as before"
		}
	}
	count := fmt.Sprint(requests, " repeated ", noun)
	if requests > 1 {
		count += "s"
	}
	if text := strings.Join(texts, "; "); len(text) <= longestList {
		return fmt.Sprintf("(%s: %s)", count, text)
	}
	return fmt.Sprintf("(%s of %s to %s, %s)", count, distinctNames(clients), distinctNames(servers), ending)
}

func distinctNames(names []string) string {
	return scenario.Names(slices.Compact(slices.Sorted(slices.Values(names))))
}
