package bubble

import (
	"fmt"
	"os"
	"strings"
	"sync"
)

// Logged implements scheduler.Process.
func (p process) Logged(text string) {
	p.d.fleet.logged.add(p.client.Conf.Name + ": " + text)
	p.d.w.Log(p.client, text)
}

// Prints implements scheduler.Process. With -v, t.Log writes to standard output too, and that stays real. So does what a
// test file prints, unless it is part of a program with its own variables.
func (p process) Prints(text string) (taken bool) {
	by := p.d.printers.OfHook()
	if by.IsTestLog || by.InTest && !p.OwnsVariables() {
		return false
	}
	const longest = 1000
	p.d.fleet.Acquire()
	if p.program.unfinished += text; strings.HasSuffix(text, "\n") || len(p.program.unfinished) > longest {
		p.finishLine()
	}
	return true
}

// finishLine logs what the program has printed since the end of its last line.
func (p process) finishLine() {
	p.d.fleet.Acquire()
	text := p.program.unfinished
	p.program.unfinished = ""
	if strings.TrimSpace(text) != "" {
		p.Logged(text)
	}
}

// FailsTest implements scheduler.Process.
func (p process) FailsTest() bool {
	p.d.fleet.Acquire()
	notes := p.d.w.Rules().Output.Notes
	if notes == nil || !notes.SparesTest {
		return false
	}
	notes.WouldFailTest = true
	return true
}

// Exits implements scheduler.Process. There will be no trace, and the reason is probably what was logged last, as by
// log.Fatal.
func (p process) Exits() {
	p.d.fleet.Acquire()
	if rest := p.program.unfinished; rest != "" {
		p.d.fleet.logged.add(p.client.Conf.Name + ": " + rest + "\n")
	}
	fmt.Fprintf(os.Stderr, "%ssim: %s calls os.Exit, which ends the test binary. "+
		"With the option simtest.OwnVariables(), it would end only that program\n", &p.d.fleet.logged, p.client.Conf.Name)
}

// lastLines keeps the end of what the machines of a run have logged.
type lastLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *lastLines) add(line string) {
	const kept = 20
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)-kept+1):], line)
}

func (l *lastLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "")
}
