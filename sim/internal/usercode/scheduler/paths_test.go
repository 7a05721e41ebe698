package scheduler

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func (c *computer) UsesPath(name string, creates, _ bool) {
	c.paths = append(c.paths, fmt.Sprint(filepath.Base(name), " ", creates))
}

func TestPathsAreNoted(t *testing.T) {
	t.Chdir(t.TempDir())
	c := computer{percent: 100}
	err := c.run(t, func() {
		os.WriteFile("file", nil, 0o600)
		os.WriteFile("file", nil, 0o600)
		os.Mkdir("folder", 0o700)
		os.ReadDir("folder")
		os.Stat("missing")
		os.Lstat("link")
		os.Rename("file", "renamed")
	})
	const want = "file true, file false, folder true, folder false, missing false, link false, renamed true"
	if got := strings.Join(c.paths, ", "); err != nil || !strings.HasPrefix(got, want) {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}
