package job

import (
	"runtime/debug"
	"testing"
)

func TestOnlyACleanCommitNamesABuild(t *testing.T) {
	for _, c := range []struct{ version, modified, want string }{
		{"v1.2.3", "false", "v1.2.3"},
		{"v1.2.3+dirty", "true", ""},
		{"(devel)", "false", "commit-0123456789ab"},
		{"(devel)", "true", ""},
	} {
		settings := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: c.modified}}
		info := debug.BuildInfo{Main: debug.Module{Version: c.version}, Settings: settings}
		if got := exactVersion(&info); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
