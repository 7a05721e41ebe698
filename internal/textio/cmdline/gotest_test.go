package cmdline

import (
	"runtime/debug"
	"testing"
)

func TestCommands(t *testing.T) {
	plain := Test{Name: "TestShip/a.b", Package: "example.com/ship"}
	machines := Test{Name: "TestShip", Package: ".", Tags: "sim,slow", Platform: "go1.26.8 amd64", Replay: "go tool replay"}
	untested := Test{Name: "TestShip", Package: ".", Platform: "go1.99.0 amd64", Untested: true}
	portable := Test{Name: "TestShip", Package: ".", Platform: "go1.26.8 arm64 cpu.aes=off"}
	for _, c := range []struct{ got, want string }{
		{plain.Command("-rapid.seed=1"), `go test -run '^TestShip$/^a\.b$' example.com/ship -rapid.seed=1`},
		{plain.OnMachines(), `go tool replay test -run '^TestShip$/^a\.b$' example.com/ship`},
		{Test{Name: "T"}.WithScenario("../f.json"), `DRIFTLOCK_SCENARIO=../f.json go test -run '^T$' -count=1`},
		{machines.WithScenario("my file.json"),
			`DRIFTLOCK_SCENARIO='my file.json' GOTOOLCHAIN=go1.26.8 go tool replay test -tags sim,slow -run '^TestShip$' .`},
		{machines.Debugger("f.json"), `(eval "$(GOTOOLCHAIN=go1.26.8 go tool replay test --env)"; ` +
			`DRIFTLOCK_BREAK=fault DRIFTLOCK_SCENARIO=f.json dlv test --build-flags=-tags=sim,slow . -- -test.run '^TestShip$')`},
		{portable.Command(), `GOTOOLCHAIN=go1.26.8 GODEBUG=cpu.aes=off replay test -run '^TestShip$' .`},
		{untested.Command(), `GOTOOLCHAIN=go1.99.0 DRIFTLOCK_UNTESTED_GO=1 replay test -run '^TestShip$' .`},
		{OfCaller(), `go test -run '^TestCommands$' driftlock/internal/textio/cmdline ` + Join(append(Words(TestNamed("").Flags), "-v")...)},
	} {
		if c.got != c.want {
			t.Errorf("got  %s\nwant %s", c.got, c.want)
		}
	}
}

func TestRerunKeepsBuildFlags(t *testing.T) {
	typed := ParseArguments([]string{"-modfile", "alt.mod", "-gcflags=a=-l", "-gcflags", "-N -l", "-v", ".", "-args", "-mod=x"})
	settings := []debug.BuildSetting{{Key: "-gcflags", Value: "-N -l"}, {Key: "-ldflags", Value: "-s -w"}, {Key: "-race", Value: "true"}}
	t.Setenv(FlagsVariable, typed.RerunFlags())
	test := Test{Name: "T", Package: ".", Platform: "go1.26.8 amd64", Replay: WithoutReplay, Flags: flagsToRerun(typedArguments(), settings)}
	for got, want := range map[string]string{
		test.Command(): `GOTOOLCHAIN=go1.26.8 go test -run '^T$' . -modfile=alt.mod -gcflags=a=-l '-gcflags=-N -l' -race`,
		test.Debugger("f"): `(eval "$(GOTOOLCHAIN=go1.26.8 go run -modfile=alt.mod driftlock/cmd/tool/replay test --env)"; ` +
			`DRIFTLOCK_BREAK=fault DRIFTLOCK_SCENARIO=f dlv test '--build-flags=-modfile=alt.mod -race' . -- -test.run '^T$')`,
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
