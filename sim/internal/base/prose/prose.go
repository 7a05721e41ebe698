package prose

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/internal/textio/terminal"
)

// If returns a clause if a condition holds, and otherwise "".
func If(holds bool, clause string) string {
	if holds {
		return clause
	}
	return ""
}

// Some lists the first names.
func Some(names []string) string {
	const shown = 12
	if len(names) > shown {
		return fmt.Sprintf("%s, and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

// Remarks are the lines of one part of a summary.
type Remarks []string

// AddIf adds a line if it applies.
func (r *Remarks) AddIf(applies bool, format string, args ...any) {
	if applies {
		*r = append(*r, fmt.Sprintf(format, args...))
	}
}

// Write writes the lines under a heading, unless there are none.
func (r Remarks) Write(b *strings.Builder, head string) {
	for _, text := range r {
		Para(b, fmt.Sprintf("%-11s", head), text) // a Builder takes everything
		head = ""
	}
}

// A Row is a labelled part of a report, with a paragraph for each text. A row without texts is not printed.
type Row struct {
	Label      string // such as "Cause:"
	Texts      []string
	IsVerbatim bool // the texts are not wrapped
}

// Rows are the body of a report.
type Rows []Row

// RowOf returns a row with the first of the texts that are not empty.
func RowOf(label string, texts ...string) Row {
	const shown = 20
	texts = slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
	if len(texts) > shown {
		texts = append(texts[:shown], fmt.Sprintf("and %d more", len(texts)-shown))
	}
	return Row{Label: label, Texts: texts}
}

var indenter = strings.NewReplacer("\n\n", "\n\n         ", "\n", "\n         ", "\t", "    ")

// String prints the rows.
func (rows Rows) String() string {
	var b strings.Builder
	for _, r := range rows {
		for _, text := range r.Texts {
			if head := fmt.Sprintf("%-8s ", r.Label); r.IsVerbatim {
				b.WriteString(head + indenter.Replace(terminal.Text(text)) + "\n")
			} else {
				Para(&b, head, text) // a Builder takes everything
			}
			r.Label = ""
		}
	}
	return b.String()
}
