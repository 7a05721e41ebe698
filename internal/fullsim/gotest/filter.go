package gotest

import (
	"bytes"
	"io"
	"regexp"
	"strings"

	"driftlock/internal/textio/cmdline"
)

// A Filter gets the output of go test with the arguments of ShowingPasses. Of a package that passes, it leaves only the
// notices and the last line.
type Filter struct {
	to        io.Writer
	partial   []byte   // the beginning of a line
	lines     []string // of the current package
	hasPassed bool     // the package's test binary has said so
}

// NewFilter returns a filter that must be flushed in the end.
func NewFilter(to io.Writer) *Filter { return &Filter{to: to} }

// Write implements io.Writer.
func (f *Filter) Write(b []byte) (int, error) {
	f.partial = append(f.partial, b...)
	for {
		line, rest, isWhole := bytes.Cut(f.partial, []byte("\n"))
		if !isWhole {
			return len(b), nil
		}
		f.partial = rest
		if err := f.add(string(line) + "\n"); err != nil {
			return 0, err
		}
	}
}

// result matches the last line of a package. With -cover, that of a package without tests begins with a tab.
var result = regexp.MustCompile(`^(ok  |FAIL|\?   )\t|^\t\S+\t\tcoverage`)

func (f *Filter) add(line string) error {
	f.hasPassed = f.hasPassed || strings.HasSuffix(line, "PASS\n")
	if f.hasPassed && strings.HasPrefix(line, "ok  \t") {
		f.lines = notices(f.lines)
	}
	f.lines = append(f.lines, line)
	if result.MatchString(line) {
		return f.writeLines()
	}
	return nil
}

func (f *Filter) writeLines() error {
	_, err := io.WriteString(f.to, strings.Join(f.lines, ""))
	f.lines, f.hasPassed = nil, false
	return err
}

// Flush writes what is left.
func (f *Filter) Flush() error {
	f.lines, f.partial = append(f.lines, string(f.partial)), nil
	return f.writeLines()
}

// paragraph matches the lines of a notice after its first.
var paragraph = regexp.MustCompile(`^(Note:      | {11,})\S`)

// notices returns the lines that belong to one.
func notices(lines []string) (kept []string) {
	isInside := false
	for _, line := range lines {
		isInside = strings.HasSuffix(line, ": "+cmdline.NoticeHead+"\n") || isInside && paragraph.MatchString(line)
		if isInside {
			kept = append(kept, line)
		}
	}
	return kept
}
