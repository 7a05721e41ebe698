package release

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	commandInHelp = regexp.MustCompile(`(?m)^  ([a-z]+)  +[A-Z]`)
	flagInHelp    = regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[a-z-]+)( \S+)?  `)
)

// TestFlags checks that each command and flag in the help of a release is in today's, and that a flag takes
// a value if and only if it did.
func TestFlags(t *testing.T) {
	eachRelease(t, func(t *testing.T, released tree) {
		needRecent(t, released.commit())
		commands := commandInHelp.FindAllStringSubmatch(succeed(t, ".", released.replay(t), "--help"), -1)
		if len(commands) == 0 {
			t.Fatal("the help of the release lists no commands")
		}
		for _, match := range commands {
			command := match[1]
			today := current.flags(t, command)
			for flag, tookValue := range released.flags(t, command) {
				if takesValue, exists := today[flag]; !exists || takesValue != tookValue {
					t.Errorf("replay %s %s is gone or has changed", command, flag)
				}
			}
		}
	})
}

// flags returns the flags of a command, and whether each takes a value.
func (tr tree) flags(t *testing.T, command string) map[string]bool {
	t.Helper()
	flags := map[string]bool{}
	for _, match := range flagInHelp.FindAllStringSubmatch(succeed(t, ".", tr.replay(t), command, "--help"), -1) {
		flags[match[1]] = match[2] != ""
	}
	if len(flags) == 0 {
		t.Fatalf("the help of %s lists no flags", command)
	}
	return flags
}

// wrongStatus has the one exception: a line, and the release whose exit status for it was wrong. The other releases
// that run the line guard the right one.
var wrongStatus = map[string]string{"tune --sweep drift=2% --runs 5 --json": "3d8ad19f"}

// TestCommandLines runs each line of testdata/commands/COMMIT.txt with that release, each later one, and today's
// replay. The exit status must be the same, and JSON must keep its keys and their types.
func TestCommandLines(t *testing.T) {
	var lines []byte
	today := map[string]outcome{}
	eachRelease(t, func(t *testing.T, released tree) {
		commit := released.commit()
		added, err := os.ReadFile("testdata/commands/" + commit + ".txt")
		check(t, err)
		lines = append(lines, added...)
		needRecent(t, commit) // the later releases run its lines too
		for line := range strings.Lines(string(lines)) {
			args := strings.Fields(line)
			t.Run(strings.TrimSpace(line), func(t *testing.T) {
				want := run(t, t.TempDir(), released.replay(t), args...)
				got, hasRun := today[line]
				if !hasRun {
					got = run(t, t.TempDir(), current.replay(t), args...)
					today[line] = got
				}
				if got.status != want.status && wrongStatus[strings.TrimSpace(line)] != commit {
					t.Fatalf("exit status %d, was %d\n%s", got.status, want.status, got.stderr)
				}
				if strings.Contains(line, "--json") {
					sameShape(t, want.stdout, got.stdout)
				}
			})
		}
	})
}

// sameShape checks that each of today's JSON lines has the keys of the release's first. A script reads every
// line alike, so a line of another kind breaks it too.
func sameShape(t *testing.T, released, today string) {
	t.Helper()
	if (released == "") != (today == "") {
		t.Fatalf("the output is %q, was %q", today, released)
	}
	first, _, _ := strings.Cut(released, "\n")
	for line := range strings.Lines(today) {
		got := members(t, line)
		for key, was := range members(t, first) {
			if got[key].Kind() != was.Kind() {
				t.Errorf("key %q is gone or has another type in %s", key, line)
			}
		}
	}
}
