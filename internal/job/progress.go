package job

import (
	"fmt"
	"io"
	"os"
	"time"

	"driftlock/internal/textio/terminal"
)

// Progress keeps one line of a terminal up to date. A nil Progress shows nothing.
type Progress struct {
	w        io.Writer
	now      func() time.Time
	start    time.Time
	drawn    time.Time
	visible  bool
	from, to uint64 // runs
	budget   time.Duration
}

const (
	redrawAfter = 200 * time.Millisecond
	eraseLine   = "\r\x1b[K"
)

// NewProgress returns the progress of a job that has done from runs, and ends after to runs or when
// its budget is spent; 0 means no limit. It returns nil unless w is a terminal.
func NewProgress(w io.Writer, from, to uint64, budget time.Duration) *Progress {
	w = terminal.Raw(w)
	file, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return nil
	}
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	now := time.Now()
	return &Progress{w: w, now: time.Now, start: now, drawn: now, from: from, to: to, budget: budget}
}

// Update notes how many runs are done, and how many of them had a violation.
func (p *Progress) Update(done, found uint64) {
	if p == nil || done <= p.from || p.now().Sub(p.drawn) < redrawAfter {
		return
	}
	p.drawn, p.visible = p.now(), true
	spent := p.drawn.Sub(p.start)
	rate := float64(done-p.from) / spent.Seconds()

	const unknown = 1e9 // seconds
	runs, left := fmt.Sprint(done), unknown
	if p.to > 0 {
		runs = fmt.Sprintf("%d of %d", done, p.to)
		left = float64(p.to-done) / rate
	}
	if p.budget > 0 {
		left = min(left, max(0, p.budget-spent).Seconds())
	}
	line := fmt.Sprintf("%s runs, %.0f/s, %d found", runs, rate, found)
	if left < unknown {
		line += fmt.Sprintf(", %v left", time.Duration(left+0.5)*time.Second)
	}
	fmt.Fprint(p.w, eraseLine+line)
}

// Clear removes the line, so that other text can be printed.
func (p *Progress) Clear() {
	if p != nil && p.visible {
		fmt.Fprint(p.w, eraseLine)
		p.visible = false
	}
}
