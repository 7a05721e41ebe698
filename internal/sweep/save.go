package sweep

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"driftlock/internal/job"
	"driftlock/internal/sweep/reportpage"
	"driftlock/sim/tune/grid"
)

// PageName is the name of the page in the folder of a report.
const PageName = "index.html"

// reportFiles are the files of a report. An earlier report has the mark near the start of each.
var reportFiles = []struct {
	name, mark string
	write      func(io.Writer, *grid.Grid) error
}{
	{"sweep.csv", "status,runs,", func(w io.Writer, g *grid.Grid) error { return g.WriteCSV(w) }},
	{"sweep.json", `{"command":`, func(w io.Writer, g *grid.Grid) error { return job.WriteJSON(w, g) }},
	{PageName, " · Driftlock</title>", reportpage.HTML},
}

// Prepare creates the folder of a report. It fails if Save would replace anything but a report.
func Prepare(dir string) error {
	for _, f := range reportFiles {
		path := filepath.Join(dir, f.name)
		if head := job.Head(path); len(head) > 0 && !bytes.Contains(head, []byte(f.mark)) {
			return fmt.Errorf("%s would be replaced, and is not from such a report: choose another folder", path)
		}
	}
	return os.MkdirAll(dir, 0o777)
}

// Save writes the report of a sweep to a folder.
func Save(dir string, g *grid.Grid) error {
	if err := Prepare(dir); err != nil {
		return err
	}
	for _, f := range reportFiles {
		var text bytes.Buffer
		if err := f.write(&text, g); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, f.name), text.Bytes(), 0o666); err != nil {
			return err
		}
	}
	return nil
}
