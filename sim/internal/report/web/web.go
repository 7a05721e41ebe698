// Package web has what Driftlock's pages share: their frame, their style, and helpers for their scripts.
// A page is one file that loads nothing.
package web

import (
	"embed"
	"html/template"
	"io"
	"io/fs"
	"strings"
)

//go:embed files
var shared embed.FS

// A Layout is one kind of page.
type Layout struct {
	template *template.Template
	style    string
	script   string
}

// NewLayout makes a layout of embedded files in the folder "files", and panics if one is missing.
// The HTML files define the template "body".
//
// The scripts are ES modules, each named after those that it imports. They are joined into one, so an import
// must fit on a line, and top-level names must be unique.
func NewLayout(own fs.FS, names ...string) *Layout {
	l := &Layout{template: template.New("page")}
	l.add(shared, "frame.html", "base.css", "dom.js", "plot.js", "frame.js")
	l.add(own, names...)
	return l
}

func (l *Layout) add(files fs.FS, names ...string) {
	for _, name := range names {
		text, err := fs.ReadFile(files, "files/"+name)
		switch {
		case err != nil:
			panic(err)
		case strings.HasSuffix(name, ".css"):
			l.style += string(text)
		case strings.HasSuffix(name, ".js"):
			l.script += withoutImports(string(text))
		default:
			template.Must(l.template.Parse(string(text)))
		}
	}
}

func withoutImports(module string) string {
	var b strings.Builder
	for line := range strings.Lines(module) {
		if !strings.HasPrefix(line, "import ") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// A Page is the content of a page.
type Page[Body, Data any] struct {
	Title  string
	Served bool // it comes from a web server, and may load from there
	Body   Body // for the template "body"
	Data   Data // for the scripts, as JSON in the element "data"
}

// Write writes the page in a layout.
func (p Page[Body, Data]) Write(w io.Writer, l *Layout) error {
	return l.template.Execute(w, struct {
		Page[Body, Data]
		Style  template.CSS
		Script template.JS
	}{p, template.CSS(l.style), template.JS(l.script)})
}
