package course

import (
	"slices"
	"strings"
)

// This file cuts a long value around the part that matters.

// Excerpt returns the beginning and the end of a long text of the run. Between them it keeps the word that tells most about the
// failure, or else the place at which the text differs from the value of another decisive request.
func (c *Course) Excerpt(text string) string {
	const longest, head, tail, around = 140, 45, 40, 25
	if len(text) <= longest {
		return text
	}
	middle := text[head : len(text)-tail]
	kept := "…"
	if at := c.focus(text) - head; -around < at && at < len(middle) {
		from, to := max(0, at-around), min(len(middle), at+around)
		kept = middle[from:to]
		if from > 0 {
			kept = "…" + kept
		}
		if to < len(middle) {
			kept += "…"
		}
	}
	return strings.ToValidUTF8(text[:head]+kept+text[len(text)-tail:], "")
}

// focus returns the index of the word that matters most in a text, or 0. Such a word tells the text from other long values. A
// clue goes before any other word, and a long clue before a short one.
func (c *Course) focus(text string) (at int) {
	var others [][]string
	for _, r := range c.Requests {
		if r.Rank > 0 && 2*max(len(r.Text), len(r.Reply)) > len(text) {
			others = append(others, wordsOf(r.Text+" "+r.Reply))
		}
	}
	best, from := 0, 0
	for n, word := range wordsOf(text) {
		from += strings.Index(text[from:], word)
		score := 0
		if lacksIt := func(other []string) bool { return !slices.Contains(other, word) }; n > 0 && slices.ContainsFunc(others, lacksIt) {
			score = len(text)
		}
		if _, isClue := slices.BinarySearch(c.clueWords, word); isClue {
			score += len(word)
		}
		if score > best {
			best, at = score, from
		}
		from += len(word)
	}
	return at
}
