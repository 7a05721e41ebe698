package server

import (
	"slices"
	"strings"
)

// describe returns a command as the trace shows it: short, and without passwords.
func describe(args []string) string {
	shown := publicArgs(args)
	var b strings.Builder
	for i, a := range args[:shown] {
		switch {
		case i > 0 && strings.Contains(a, "\n"):
			a = "<script>"
		case len(a) > 40:
			a = a[:40] + "…"
		}
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(strings.ToValidUTF8(a, "?"))
	}
	if shown < len(args) {
		b.WriteString(" <redacted>")
	}
	return b.String()
}

// publicArgs returns how many arguments come before the first that may be a password, even in a malformed command.
func publicArgs(args []string) int {
	n := len(args)
	switch strings.ToLower(args[0]) {
	case "auth":
		n = 1
	case "hello", "acl", "sentinel":
		n = 2
	case "config":
		n = 3
	case "migrate":
		n = 6
		isAuth := func(a string) bool { return strings.HasPrefix(strings.ToLower(a), "auth") }
		if i := slices.IndexFunc(args, isAuth); i >= 0 {
			n = i + 1
		}
	}
	return min(n, len(args))
}

// summarize returns the text of a message that has several commands or replies.
func summarize(texts []string) string {
	const shown = 8
	if len(texts) > shown {
		texts = append(texts[:shown], "…")
	}
	return strings.Join(texts, "; ")
}
