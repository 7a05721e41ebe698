package simtest

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"driftlock/internal/cmdline"
	"driftlock/sim"
	"driftlock/sim/page"
)

var htmlFlag = flag.String(cmdline.PictureFlag, "", "draw the run in which a test fails as a page for the browser in this `file`; in a folder, a page for each test")

// drawn has the files that this process has drawn, and for which test.
var drawn = struct {
	sync.Mutex
	by map[string]string
}{by: map[string]string{}}

// pictureOf returns the file for the picture of a test: the one that was asked for or, if that is a
// folder or another test has used it, one with the name of the test.
func pictureOf(asked, test string) string {
	name := strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(fileOf(test), "testdata/driftlock/"), ".json"), "/", "-")
	if d, err := os.Stat(path(asked)); err == nil && d.IsDir() || strings.HasSuffix(filepath.ToSlash(asked), "/") {
		return filepath.ToSlash(filepath.Join(asked, name+".html"))
	}
	drawn.Lock()
	defer drawn.Unlock()
	if by, ok := drawn.by[asked]; ok && by != test {
		ext := filepath.Ext(asked)
		return strings.TrimSuffix(asked, ext) + "-" + name + ext
	}
	drawn.by[asked] = test
	return asked
}

// draw draws a run if the flag is set. It returns a line that names the file.
func draw(test string, h *sim.History, v sim.Verdict, o page.Options) string {
	if *htmlFlag == "" {
		return "Picture: add -driftlock.html=picture.html (written to the package's folder)\n"
	}
	file := pictureOf(*htmlFlag, test)
	if err := page.Write(path(file), h, v, o); err != nil {
		return "Picture: none: " + err.Error() + "\n"
	}
	return "Picture: " + file + "\n"
}
