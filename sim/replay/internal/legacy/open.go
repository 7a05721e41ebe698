// Package legacy reads the formats that Driftlock no longer writes: histories of runs, and the findings of
// searches. Both formats are JSON Lines, and neither changes any more.
package legacy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"

	"driftlock/internal/textio/cmdline"
	"driftlock/internal/textio/textfile"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// Each format is known by the name of its first field.
var (
	historyStart     = regexp.MustCompile(`^\s*\{\s*"history"\s*:`)
	findingsStart    = regexp.MustCompile(`^\s*\{\s*"(break|sum)"\s*:`)
	measurementStart = regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"driftlock-clocks-`)
)

// Open reads a scenario file or a recorded history. The history is nil for a scenario file.
// Errors begin with name.
func Open(name string, r io.Reader) (scenario.Scenario, *history.History, error) {
	fail := func(err error) (scenario.Scenario, *history.History, error) {
		return scenario.Scenario{}, nil, fmt.Errorf("%s: %w", name, err)
	}
	text := bufio.NewReader(textfile.NewReader(r))
	head, err := text.Peek(128)
	switch {
	case err != nil && err != io.EOF:
		return fail(err)
	case findingsStart.Match(head):
		return fail(fmt.Errorf("search records, not a scenario. To read them: %s merge %s",
			cmdline.Replay(), cmdline.Quote(name)))
	case measurementStart.Match(head):
		return fail(fmt.Errorf("a measurement, not a scenario. To use it: %s tune --measured %s",
			cmdline.Replay(), cmdline.Quote(name)))
	case historyStart.Match(head):
		h, err := readHistory(text)
		if err != nil {
			return fail(err)
		}
		return h.Scenario, h, nil
	}
	all, err := textfile.ReadAll(text)
	if err != nil {
		return fail(err)
	}
	sc, err := scenario.Parse(name, all)
	return sc, nil, err
}

// maxFileSize bounds a file of either format, so that endless input is refused.
const maxFileSize = 1 << 30

// eachLine calls f with each line that is not empty, and adds the line's number to its error.
func eachLine(r io.Reader, f func(line []byte) error) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, textfile.MaxSize)
	for n, size := 1, 0; lines.Scan(); n++ {
		if size += len(lines.Bytes()) + 1; size > maxFileSize {
			return errors.New("too large: the limit is 1 GiB")
		}
		if len(lines.Bytes()) == 0 {
			continue
		}
		if err := f(lines.Bytes()); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("a line is %w", textfile.ErrTooLarge)
	}
	return lines.Err()
}
