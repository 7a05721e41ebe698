package cmdline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestName(t *testing.T) {
	cached := "/ci/cache/ab/" + strings.Repeat("ab", 32) + "-d/replay"
	for _, c := range []struct{ program, goMod, want string }{
		{"/home/go-builder/bin/replay", "tool driftlock/cmd/replay\n", "replay"},
		{cached, "tool driftlock/cmd/replay\r\n", "go tool replay"},
		{"/tmp/go-build12/b001/exe/replay", "tool (\n\tdriftlock/cmd/replay // sim\n)\n", "go tool replay"},
		{cached, "tool driftlock/cmd/tool/replay\n", "go tool replay"},
		{cached, "require driftlock v0.0.0\n", "go run driftlock/cmd/tool/replay"},
	} {
		module := t.TempDir()
		if err := os.WriteFile(filepath.Join(module, "go.mod"), []byte(c.goMod), 0o666); err != nil {
			t.Fatal(err)
		}
		if got := replayIn(c.program, filepath.Join(module, "a", "package")); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.program, c.goMod, got, c.want)
		}
	}
}
