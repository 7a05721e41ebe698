package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/scenario"
)

// foldedCalls are the calls that one line of a trace stands for.
type foldedCalls []foldedCall

// A foldedCall is a client's command, and the servers that have given it one reply.
type foldedCall struct {
	client, name, reply string
	servers             []string
	isMail              bool // so it has no reply
}

func (list *foldedCalls) add(client, name, reply, server string, isMail bool) {
	i := slices.IndexFunc(*list, func(c foldedCall) bool { return c.client == client && c.name == name && c.reply == reply })
	if i < 0 {
		i = len(*list)
		*list = append(*list, foldedCall{client: client, name: name, reply: reply, isMail: isMail})
	}
	(*list)[i].servers = append((*list)[i].servers, server)
}

// summary returns the line for so many requests. It repeats the replies if they are short, as the votes of a lock are.
// It names the clients, because the line above it may be a request of another client.
func (list foldedCalls) summary(requests int) string {
	const longestList = 120
	var texts, clients, servers []string
	for _, c := range list {
		reply := prose.If(!c.isMail, " → "+cmp.Or(c.reply, "no reply"))
		texts = append(texts, fmt.Sprintf("%s to %s: %s%s", c.client, distinctNames(c.servers), c.name, reply))
		clients = append(clients, c.client)
		servers = append(servers, c.servers...)
	}
	count := fmt.Sprint(requests, " repeated request")
	if requests > 1 {
		count += "s"
	}
	if text := strings.Join(texts, "; "); len(text) <= longestList {
		return fmt.Sprintf("(%s: %s)", count, text)
	}
	return fmt.Sprintf("(%s of %s to %s, with the same replies as before)", count, distinctNames(clients), distinctNames(servers))
}

func distinctNames(names []string) string {
	return scenario.Names(slices.Compact(slices.Sorted(slices.Values(names))))
}
