package sweep

import (
	"bytes"
	"io"
	"os"
	"path/filepath"

	"driftlock/internal/job"
	"driftlock/internal/textio/output"
	"driftlock/sim/internal/sweep/reportpage"
	"driftlock/sim/tune/grid"
)

// PageName is the name of the page in the folder of a report.
const PageName = "index.html"

// A Report is the JSON of a sweep.
type Report struct {
	*grid.Grid
	Answer []grid.Conclusion `json:"answer"`
}

// NewReport returns a grid with its answer.
func NewReport(g *grid.Grid) Report { return Report{g, g.Answer()} }

// reportFiles are the files of a report.
var reportFiles = []struct {
	name  string
	kind  output.Kind
	write func(w io.Writer, g *grid.Grid, show ...string) error
}{
	{"sweep.csv", output.SweepCSV, func(w io.Writer, g *grid.Grid, _ ...string) error { return g.WriteCSV(w) }},
	{"sweep.json", output.SweepJSON, func(w io.Writer, g *grid.Grid, _ ...string) error {
		return job.WriteJSON(w, NewReport(g))
	}},
	{PageName, output.SweepPage, reportpage.HTML},
}

// Prepare creates the folder of a report. It fails if Save would replace anything but a report.
func Prepare(dir string) error {
	for _, f := range reportFiles {
		if err := f.kind.Check(filepath.Join(dir, f.name)); err != nil {
			return err
		}
	}
	return os.MkdirAll(dir, 0o777)
}

// Save writes the report of a sweep to a folder. Its page begins with the figures that show names, as in grid.Grid.Table.
func Save(dir string, g *grid.Grid, show ...string) error {
	if err := Prepare(dir); err != nil {
		return err
	}
	var files []output.File
	for _, f := range reportFiles {
		var text bytes.Buffer
		if err := f.write(&text, g, show...); err != nil {
			return err
		}
		files = append(files, output.File{Name: filepath.Join(dir, f.name), Text: text.Bytes()})
	}
	return output.Write(files...)
}
