package prose

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"driftlock/internal/textio/terminal"
)

// Para writes text in lines of at most 80 columns, the first after head and the others
// indented by as much.
func Para(w io.Writer, head, text string) error {
	var b strings.Builder
	indent := utf8.RuneCountInString(head)
	b.WriteString(head)
	used := indent
	for i, word := range strings.Fields(Clean(text)) {
		n := utf8.RuneCountInString(word)
		switch {
		case i > 0 && used+1+n > 80:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			used = indent
		case i > 0:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += n
	}
	_, err := fmt.Fprintln(w, terminal.Text(b.String())) // any word may begin a line
	return err
}

// Clean removes line breaks and escape sequences from a string of the run, so that it is safe
// to print. Bytes that are not UTF-8 are written as in Go.
func Clean(s string) string {
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)):
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			b.WriteByte(' ')
		}
	}
	return b.String()
}
