package sqltext

import (
	"fmt"
	"regexp"
	"strings"
)

// This file splits a script as the programs mysql and psql do. What their tools dump is more than SQL.

// A Piece is a statement of a script, or a line with a command of the client program.
type Piece struct {
	Text      string // from its first token, without its delimiter
	Line      int    // of that token, from 1
	IsCommand bool
	Data      string // the rows that follow COPY … FROM stdin
	HasData   bool
}

var (
	delimiterCommand = regexp.MustCompile(`^(?i)delimiter[ \t]+(\S+)`)
	sourceCommand    = regexp.MustCompile(`^(?i)source[ \t]`)
	copyFromScript   = regexp.MustCompile(`^(?is)copy\s.*\sfrom\s+stdin\b`)
)

// A splitter has the rest of a script, which ends with a line break unless it is empty.
type splitter struct {
	Dialect
	rest      string
	line      int
	delimiter string
}

// Pieces returns the statements and commands of a script. It obeys DELIMITER, and leaves out empty statements.
func (d Dialect) Pieces(script string) (all []Piece) {
	s := splitter{Dialect: d, rest: strings.TrimPrefix(script, "\ufeff") + "\n", line: 1, delimiter: ";"}
	for s.skipBlanks(); s.rest != ""; s.skipBlanks() {
		p := Piece{Line: s.line}
		switch head := s.rest[:min(len(s.rest), 80)]; {
		case d.isMySQL && delimiterCommand.MatchString(head):
			s.delimiter = delimiterCommand.FindStringSubmatch(s.takeLine())[1]
		case head[0] == '\\', d.isMySQL && sourceCommand.MatchString(head):
			p.Text, p.IsCommand = strings.TrimSpace(s.takeLine()), true
		default:
			p.Text = s.takeStatement()
		}
		if p.HasData = !d.isMySQL && copyFromScript.MatchString(p.Text); p.HasData {
			p.Data = s.takeData()
		}
		if p.Text != "" {
			all = append(all, p)
		}
	}
	return all
}

func (s *splitter) take(length int) (text string) {
	text, s.rest = s.rest[:length], s.rest[length:]
	s.line += strings.Count(text, "\n")
	return text
}

func (s *splitter) takeLine() string { return s.take(through(s.rest, 0, "\n")) }

// skipBlanks skips spaces, and the comments that the server would not execute.
func (s *splitter) skipBlanks() {
	for s.rest != "" {
		_, length, isToken := s.next(s.rest)
		if isToken || s.isMySQL && executableComment.MatchString(s.rest[:length]) {
			return
		}
		s.take(length)
	}
}

// takeStatement also takes the delimiter. In PostgreSQL none counts within parentheses.
func (s *splitter) takeStatement() string {
	depth := 0
	for at := 0; at < len(s.rest); {
		t, length, _ := s.next(s.rest[at:])
		word := t.word()
		if word == "(" && !s.isMySQL {
			depth++
		} else if word == ")" && depth > 0 {
			depth--
		}
		reach := s.rest[at:min(len(s.rest), at+length+len(s.delimiter)-1)] // a delimiter such as $$ may end a word
		if i := strings.Index(reach, s.delimiter); word != "" && depth == 0 && i >= 0 {
			text := s.take(at + i)
			s.take(len(s.delimiter))
			return text
		}
		at += length
	}
	return s.take(len(s.rest))
}

// takeData returns the lines from the next one up to the mark that ends the rows of COPY.
func (s *splitter) takeData() string {
	s.takeLine()
	all, length := s.rest, 0
	for s.rest != "" {
		line := s.takeLine()
		if strings.TrimRight(line, "\r\n") == `\.` {
			break
		}
		length += len(line)
	}
	return all[:length]
}

// InScript adds to an error where it is among some scripts. N counts from 0.
func InScript(err error, line, n, scripts int) error {
	if scripts > 1 {
		return fmt.Errorf("%w (line %d of script %d)", err, line, n+1)
	}
	return fmt.Errorf("%w (line %d of the script)", err, line)
}
