package timeline

import (
	"slices"
	"strings"
	"unicode"
)

// This file cuts a long value around the part that matters.

// Excerpt returns the beginning and the end of a long text of the run. Between them it keeps the word that tells most about the
// failure, or else the place at which the text differs from the value of another decisive request.
func (c *Timeline) Excerpt(text string) string {
	const longest, head, tail, around = 140, 45, 40, 25
	if len(text) <= longest {
		return text
	}
	middle := text[head : len(text)-tail]
	kept := "…"
	if at := c.focus(text, head, len(text)-tail) - head; -around < at {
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

// focus returns the index of the word that matters most between two indexes of a text, or 0. A word matters if it tells the
// text from other long values, and if it is a clue, above all a long one with digits.
func (c *Timeline) focus(text string, from, to int) (at int) {
	const ofDifference = 10 // more than a clue has that only names a field
	var others [][]string
	for _, r := range c.Requests {
		if r.Rank > 0 && 2*max(len(r.Text), len(r.Reply)) > len(text) {
			others = append(others, wordsOf(r.Text+" "+r.Reply))
		}
	}
	best, end := 0, 0
	for _, word := range wordsOf(text) {
		start := end + strings.Index(text[end:], word)
		end = start + len(word)
		score := 0
		if _, isClue := slices.BinarySearch(c.clueWords, word); isClue {
			score = len(word)
		}
		if strings.ContainsFunc(word, unicode.IsDigit) {
			score *= 3
		}
		if slices.ContainsFunc(others, func(other []string) bool { return !slices.Contains(other, word) }) {
			score += ofDifference
		}
		if isHidden := end > from && start < to; isHidden && score > best {
			best, at = score, start
		}
	}
	return at
}
