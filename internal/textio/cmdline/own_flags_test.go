package cmdline

import (
	"flag"
	"strings"
	"testing"
)

func TestCommandsKeepOwnFlagsAndFilesHideTheirValues(t *testing.T) {
	set := flag.NewFlagSet("", flag.ContinueOnError)
	for _, name := range strings.Fields("test.run rapid.seed driftlock.at db.url seed") {
		set.Func(name, "", func(string) error { return nil })
	}
	set.Bool("test.short", false, "")
	set.Bool("legacy", false, "")
	args := []string{
		"-test.run", "X", "-test.short", "-legacy", "--db.url", "it's secret", "-rapid.seed=1", "-seed=1", "-seed", "-10",
		"-driftlock.at=3", "file", "-seed=2",
	}
	test := Test{Name: "T", Package: ".", Own: ownFlags(set, args)}
	for _, c := range []struct{ command, want, hidden string }{
		{
			test.Command("-rapid.seed=1"),
			`go test -run '^T$' . -rapid.seed=1 -args -legacy=true '-db.url=it'\''s secret' -seed=1 -seed=-10`,
			`go test -run '^T$' . -rapid.seed=1 -args -legacy=true -db.url=VALUE -seed=VALUE -seed=VALUE`,
		},
		{
			Join(test.RunArgs("/f", false)...),
			`run /f --test=T --go=-legacy=true '--go=-db.url=it'\''s secret' --go=-seed=1 --go=-seed=-10`,
			`run /f --test=T --go=-legacy=true --go=-db.url=VALUE --go=-seed=VALUE --go=-seed=VALUE`,
		},
	} {
		if c.command != c.want {
			t.Errorf("got  %s\nwant %s", c.command, c.want)
		}
		if got := hideValues(c.command, test.Own); got != c.hidden {
			t.Errorf("got  %s\nwant %s", got, c.hidden)
		}
	}
	if got := test.Debugger("f"); !strings.HasSuffix(got, " -seed=1 -seed=-10") {
		t.Errorf("the debugger lacks the flags: %s", got)
	}
}
