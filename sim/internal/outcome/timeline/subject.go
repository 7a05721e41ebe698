package timeline

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// This file finds the requests about the thing that has failed. The failure's message names it, as in "job2 is not done", or an
// input of the failing action does. A word counts for more if few requests have it.

// fillers are words of messages that name nothing, although a statement or a reply may have them.
var fillers = wordsOf("a after all an and are as at be before but by did does error for from got had has have in is it nil no not " +
	"of on or redis than that the to want wanted was were when with without")

// wordsOf returns the runs of letters and digits.
func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
}

// clues returns the words that a run has said about its failure. A violation of a lock has none.
func (c *Timeline) clues(blamed *history.Call) []string {
	texts := append([]string{c.failure.message}, c.h.Clues...)
	if step := c.failure.Step; step >= 1 && step <= c.h.Len() {
		if e := c.h.Event(step); e.Kind == history.Unmet || e.Kind == history.Failed && blamed == nil {
			texts = append(texts, c.h.Text(e.Key), c.h.Text(e.Note))
		}
	}
	words := slices.DeleteFunc(wordsOf(strings.Join(texts, " ")), func(word string) bool { return slices.Contains(fillers, word) })
	slices.Sort(words)
	return slices.Compact(words)
}

// words returns those of a request, of its keys or tables, and of its reply. Of a Redis command, a single character counts only
// in a key, because it is mostly a count.
func (r *Request) words() []string {
	words := wordsOf(r.Text + " " + r.Reply)
	if !r.ToPeer {
		words = slices.DeleteFunc(words, func(word string) bool { return len(word) == 1 })
	}
	return append(words, wordsOf(r.Key+" "+strings.Join(r.keys(), " "))...)
}

// keys returns the keys or tables that a request reads or writes.
func (r *Request) keys() []string { return r.Access.Reads.With(r.Access.Writes).Names() }

// weight returns how much a word tells that some of all requests have. One such as "job2" is surely a name, and one such as "1"
// may be there by chance.
func weight(word string, some, all int) float64 {
	rarity := math.Log(float64(all+1) / float64(some))
	switch {
	case len(word) == 1:
		return rarity / 2
	case strings.ContainsFunc(word, unicode.IsDigit):
		return rarity * 2
	}
	return rarity
}

// named returns the requests that fit some clues about as well as the best, in the order of their effects.
func (k *ranking) named(clues []string) (named []*Request) {
	if len(clues) == 0 {
		return nil
	}
	matches, counts := make([][]string, len(k.before)), map[string]int{}
	for i, r := range k.before {
		for _, word := range r.words() {
			if _, isClue := slices.BinarySearch(clues, word); isClue && !slices.Contains(matches[i], word) && !event.IsPing(r.Call) {
				matches[i] = append(matches[i], word)
				counts[word]++
			}
		}
	}
	scores, best := make([]float64, len(k.before)), 0.0
	for i := range scores {
		for _, word := range matches[i] {
			scores[i] += weight(word, counts[word], len(k.before))
		}
		best = max(best, scores[i])
	}
	for i, r := range k.before {
		if scores[i] > best/2 {
			named = append(named, r)
		}
	}
	return named
}

// addSubject ranks the requests that the clues name, the other writes of their keys, and the writes and reads on which they
// rest. It returns a test for the commands about other keys. Those only distract, unless the subject has few of its own: then
// the reader needs them to see what it lacks.
func (k *ranking) addSubject(clues []string) (isOffTopic func(*Request) bool) {
	const mostNamed, mostOthers, enough = 5, 2, 3
	named := k.named(clues)
	var keys []string
	for _, r := range representatives(named, mostNamed*mostNamed) {
		if !r.ToPeer { // a table has other rows too
			keys = append(keys, r.keys()...)
		}
	}
	unranked := slices.DeleteFunc(slices.Clone(named), func(r *Request) bool { return r.Rank > 0 })
	for _, r := range representatives(unranked, mostNamed) {
		k.add(append(k.servedBy(r), r, k.source(r), k.readFor(r, false))...)
		if r.Writes {
			k.add(r.For)
		}
	}
	others := slices.DeleteFunc(slices.Clone(k.before), func(r *Request) bool {
		return r.Rank > 0 || r.ToPeer || !r.Writes || !slices.ContainsFunc(keys, r.Access.Writes.Has)
	})
	for _, r := range representatives(others, mostOthers) {
		k.add(r)
	}
	return func(r *Request) bool {
		isSubject := func(key string) bool { return slices.Contains(keys, key) }
		return len(named) >= enough && len(keys) > 0 && !r.ToPeer && !slices.ContainsFunc(r.keys(), isSubject)
	}
}

// representatives returns up to n requests: writes before reads, and the first and the latest before those in between. Of a
// read that repeats with the same reply, as a poll does, it takes only the latest.
func representatives(requests []*Request, n int) []*Request {
	var distinct []*Request
	times := map[[2]string]int{}
	for _, r := range slices.Backward(requests) {
		same := [2]string{r.Text, r.Reply}
		times[same]++
		if times[same] == 1 || times[same] == 2 && r.Writes { // a write that repeats may be the bug
			distinct = append(distinct, r)
		}
	}
	if len(distinct) > 2 {
		distinct = slices.Insert(distinct[:len(distinct)-1], 1, distinct[len(distinct)-1])
	}
	slices.SortStableFunc(distinct, func(a, b *Request) int { return before(a.Writes, b.Writes) })
	return distinct[:min(n, len(distinct))]
}

// source returns the last earlier write of a key or table that a request has read, or nil.
func (k *ranking) source(read *Request) *Request {
	names := cmp.Or(read.Access.Reads, read.Access.Writes).Names() // a pop or an INCR reads the key that it writes
	if len(names) == 0 || read.Name == "SET" {
		return nil
	}
	return last(k.before[:slices.Index(k.before, read)], func(r *Request) bool {
		isData := r.Writes && (!ends(r) || r.Name == "EXEC")
		return isData && r.To == read.To && slices.ContainsFunc(names, r.Access.Writes.Has)
	})
}
