package story

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/scenario"
)

// A TextChart shows who held the lock when, and when the servers kept others out.
type TextChart struct {
	From int64  `json:"from"` // the part of the run that is shown, in true time
	To   int64  `json:"to"`
	Rows []Row  `json:"rows"`
	key  string // the lock that is shown
}

// A Row is a line of the chart.
type Row struct {
	Name string `json:"name"`
	Sort Sort   `json:"sort"`
	Bars []Bar  `json:"bars"`
	key  string // the lock that it is about; "": all of them
}

// A Sort says what the bars of a row mean.
type Sort string

const (
	Trust   Sort = "trust"   // a client trusts its lock
	Blocked Sort = "blocked" // and the servers keep others out
	Wrong   Sort = "fault"   // something is wrong with machines or the network
	Broken  Sort = "broken"  // an invariant is violated
)

// A Bar is a stretch of true time, without its end.
type Bar struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Draw makes the chart of a run. It looks at the first violation or, if there is
// none, at the lock that came closest to one.
func Draw(h *history.History, v invariants.Verdict) *TextChart {
	p := &TextChart{}
	p.look(h, v)
	end := max(p.To, h.End)
	keys, byHolder := groupLeases(v.Leases)
	for _, c := range h.Scenario.Clients {
		for _, key := range keys {
			leases := byHolder[holder{c.Name, key}]
			if len(leases) == 0 {
				continue
			}
			trust := Row{Name: fmt.Sprintf("%s trusts %q", c.Name, key), Sort: Trust, key: key}
			blocked := Row{Name: "others can't get it", Sort: Blocked, key: key}
			for _, l := range leases {
				trust.Bars = append(trust.Bars, Bar{l.Granted, min(l.TrustEnds, end)})
				if l.IsBacked() {
					blocked.Bars = append(blocked.Bars, Bar{l.Granted, min(l.ExclusionEnds, end)})
				}
			}
			p.Rows = append(p.Rows, trust, blocked)
		}
	}
	for _, f := range findcause.Faults(h.Scenario) {
		p.Rows = append(p.Rows, Row{Name: f.Text, Sort: Wrong, Bars: []Bar{{int64(f.At), min(int64(f.At+f.For), end)}}})
	}
	broken := map[string]int{} // where each invariant has its row
	for _, x := range v.Violations {
		name := strings.ReplaceAll(x.Invariant.String(), "-", " ")
		if _, ok := broken[name+x.Key]; !ok {
			broken[name+x.Key] = len(p.Rows)
			p.Rows = append(p.Rows, Row{Name: name, Sort: Broken, key: x.Key})
		}
		over := x.At + max(0, -int64(x.Margin))
		if x.Invariant == scenario.TwoHolders {
			over = x.End()
		}
		r := &p.Rows[broken[name+x.Key]]
		r.Bars = append(r.Bars, Bar{x.At, min(over, end)})
	}
	return p
}

type holder struct{ client, key string }

// groupLeases returns the keys in the order of their first grants, and the leases of each client on each key.
func groupLeases(leases []invariants.Lease) (keys []string, byHolder map[holder][]*invariants.Lease) {
	byHolder = map[holder][]*invariants.Lease{}
	isListed := map[string]bool{}
	for i := range leases {
		l := &leases[i]
		if !isListed[l.Key] {
			keys, isListed[l.Key] = append(keys, l.Key), true
		}
		who := holder{l.Client, l.Key}
		byHolder[who] = append(byHolder[who], l)
	}
	return keys, byHolder
}

// look finds the part of the run and the lock that the chart is about.
func (p *TextChart) look(h *history.History, v invariants.Verdict) {
	var leases []invariants.Lease
	p.From, p.To = scenario.Never, 0
	wrong := int64(0) // how long an invariant was violated
	if v.OK() {
		best, _ := closest(v)
		leases = slices.DeleteFunc(slices.Clone(v.Leases), func(l invariants.Lease) bool { return l.Key != best.Key })
	} else {
		x := v.Worst()
		p.key, p.From, wrong = x.Key, x.At, max(0, -int64(x.Margin))
		p.To = x.At + wrong
		for _, l := range []*invariants.Lease{x.Lease, x.Other} {
			if l != nil {
				leases = append(leases, *l)
			}
		}
	}
	for _, l := range leases {
		p.key, p.From = l.Key, min(p.From, l.Granted)
		for _, end := range []int64{l.TrustEnds, l.ExclusionEnds} {
			if end < scenario.Never {
				p.To = max(p.To, end)
			}
		}
	}
	if len(leases) == 0 {
		p.From, p.To = 0, max(p.To, h.End)
	}
	if size := p.To - p.From; wrong > 0 && wrong < size/60 { // too short to be seen
		at := v.Worst().At
		p.From, p.To = max(p.From, at-10*wrong), at+5*wrong
	}
	if v.OK() {
		p.To = max(p.To, h.End) // a late write may have been refused
	}
	p.To += max(1, (p.To-p.From)/20)
}

const (
	labels = 20 // columns
	lane   = 60
)

// String returns the chart as text, 80 columns wide. It returns "" if the chart has no row to show.
func (p *TextChart) String() string {
	var b strings.Builder
	marks := map[Sort]rune{Trust: '█', Blocked: '━', Wrong: '▒', Broken: '!'}
	for _, r := range p.Rows {
		cells := []rune(strings.Repeat(" ", lane))
		seen := false
		for _, bar := range r.Bars {
			if (r.key == "" || r.key == p.key) && bar.From < p.To && max(bar.To, bar.From+1) > p.From {
				seen = true
				from := min(p.column(bar.From), lane-1)
				for i := from; i < max(from+1, p.column(bar.To)); i++ {
					cells[i] = marks[r.Sort]
				}
			}
		}
		name := []rune(prose.Clean(r.Name))
		if r.Sort == Wrong {
			write(cells, shortened(name, lane))
			name = nil
		}
		if len(name) >= labels {
			name = append(name[:labels-2], '…')
		}
		if seen {
			b.WriteString(strings.TrimRight(fmt.Sprintf("%-*s%s", labels, string(name), string(cells)), " ") + "\n")
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return p.axis() + b.String()
}

// shortened cuts a sentence to a width. It cuts between words, because a part of a number would read as another number.
func shortened(sentence []rune, width int) []rune {
	if len(sentence) <= width {
		return sentence
	}
	text := string(sentence[:width-1])
	if space := strings.LastIndex(text, " "); space >= 0 {
		text = text[:space+1]
	}
	return []rune(text + "…")
}

// write writes the name of a fault, which is a sentence, beside its bar, or on it if
// there is no room.
func write(cells, name []rune) {
	text := strings.TrimRight(string(cells), " ")
	end := utf8.RuneCountInString(text)
	start := end - utf8.RuneCountInString(strings.TrimLeft(text, " "))
	switch {
	case end+1+len(name) <= lane:
		copy(cells[end+1:], name)
	case start > len(name):
		copy(cells[start-1-len(name):], name)
	default:
		copy(cells[min(start+1, max(0, lane-len(name))):], name)
	}
}

// column returns the column of an instant; what is outside is at the edge.
func (p *TextChart) column(at int64) int {
	return int(float64(min(max(at, p.From), p.To)-p.From) / float64(p.To-p.From) * lane)
}

// axis returns the line above the lanes, which has round instants.
func (p *TextChart) axis() string {
	step, decimals := int64(1), 9
	for i := 0; step*5 < p.To-p.From; i++ { // 1, 2, 5, 10, 20, ...
		step = step * []int64{2, 5, 2}[i%3] / []int64{1, 2, 1}[i%3]
	}
	for size := step; size%1000 == 0 && decimals > 0; size /= 1000 {
		decimals -= 3
	}
	line := []rune(strings.Repeat(" ", lane+16))
	for at := (p.From + step - 1) / step * step; at < p.To; at += step {
		text := strings.TrimSuffix(seconds(at, decimals), ".") + "s"
		if p.column(at)+len(text) <= lane {
			copy(line[p.column(at):], []rune(text))
		}
	}
	return fmt.Sprintf("%-*s%s\n", labels, "true time", strings.TrimRight(string(line[:lane]), " "))
}
