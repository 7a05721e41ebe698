package release

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Users find their release by the pseudo-version in their go.mod, which has the committer's time in UTC.
func TestTableOfReleases(t *testing.T) {
	t.Setenv("TZ", "UTC")
	rows := ""
	for i, commit := range append([]string{"2636878"}, releases...) {
		at, err := exec.Command("git", "log", "-1", "--date=format-local:%F %T", "--format=format:%cd", commit).Output()
		needCommit(t, commit, err)
		rows = fmt.Sprintf("| %d | %s | %s |\n", i+1, at, commit) + rows
	}
	page, err := os.ReadFile(filepath.Join(string(current), "docs/upgrading.md"))
	check(t, err)
	if !strings.HasSuffix(string(page), "|---|\n"+rows) {
		t.Errorf("the table in docs/upgrading.md should have these rows:\n%s", rows)
	}
}
