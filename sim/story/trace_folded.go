package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/scenario"
)

// foldedCalls are the calls that one line of a trace stands for.
type foldedCalls []foldedCall

// A foldedCall is a command, and the servers that have given it one reply.
type foldedCall struct {
	name, reply string
	servers     []string
}

func (list *foldedCalls) add(name, reply, server string) {
	i := slices.IndexFunc(*list, func(c foldedCall) bool { return c.name == name && c.reply == reply })
	if i < 0 {
		i = len(*list)
		*list = append(*list, foldedCall{name: name, reply: reply})
	}
	(*list)[i].servers = append((*list)[i].servers, server)
}

// summary returns the line for so many requests. It repeats the replies if they are short, as the votes of a lock are.
func (list foldedCalls) summary(requests int) string {
	const longestList = 100
	var texts, servers []string
	for _, c := range list {
		texts = append(texts, fmt.Sprintf("%s to %s → %s", c.name, distinctNames(c.servers), cmp.Or(c.reply, "no reply")))
		servers = append(servers, c.servers...)
	}
	if text := strings.Join(texts, "; "); len(text) <= longestList {
		return fmt.Sprintf("(%d more of these requests: %s)", requests, text)
	}
	return fmt.Sprintf("(%d more of these requests to %s, with the same replies)", requests, distinctNames(servers))
}

func distinctNames(names []string) string {
	return scenario.Names(slices.Compact(slices.Sorted(slices.Values(names))))
}
