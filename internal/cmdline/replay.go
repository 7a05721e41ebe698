package cmdline

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// ReplayWords returns the words with which the running replay was called.
func ReplayWords() []string {
	if builtByGo(os.Args[0]) {
		return strings.Fields(Replay())
	}
	return []string{os.Args[0]}
}

// Replay returns the call of replay for text that may be read on another machine, so it has no path.
func Replay() string {
	dir, _ := os.Getwd() // without it, there is no module
	return replayIn(os.Args[0], dir)
}

// Respell returns a command line with Replay for its first word, if that is "replay".
func Respell(command string) string { return RespellAs(Replay(), command) }

// RespellAs is Respell with another call of replay.
func RespellAs(call, command string) string {
	if args, ok := strings.CutPrefix(command, "replay "); ok {
		return call + " " + args
	}
	return command
}

// toolLine matches the tool directive of a go.mod file, alone or in a block.
var toolLine = regexp.MustCompile(`(?m)^\s*(tool\s+)?driftlock/cmd/(tool/)?replay\s*(//.*)?$`)

func replayIn(program, dir string) string {
	if !builtByGo(program) {
		return "replay"
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if text, err := os.ReadFile(filepath.Join(dir, "go.mod")); err == nil {
			if !toolLine.Match(text) {
				return "go run driftlock/cmd/replay"
			}
			break
		}
	}
	return "go tool replay"
}

// goFolder matches where go run and go tool put a program: a temporary folder, or an entry of any GOCACHE.
var goFolder = regexp.MustCompile(`/go-build\d+/|/[0-9a-f]{64}-d/`)

func builtByGo(program string) bool { return goFolder.MatchString(filepath.ToSlash(program)) }
