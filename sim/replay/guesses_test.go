package replay

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"

	"github.com/spf13/cobra"
)

// inPackageWithFailures changes to a directory that looks like a package whose tests have failed. It returns one saved file.
func inPackageWithFailures(t *testing.T) (saved string) {
	t.Chdir(t.TempDir())
	saved = "testdata/driftlock/TestDrift.json"
	scenario := expect(t, "run chrony-slew --print", 0)
	const failFile = "# [TestDrift] [rapid] draw scenario\nv0.4.8#37\n0x0\n"
	for file, text := range map[string]string{
		saved: scenario,
		"testdata/driftlock/TestShop/two_words/a%3Db.json": scenario,
		"testdata/rapid/TestDrift/TestDrift-1.fail":        failFile,
		"testdata/rapid/TestShop_two_words_a_b/x.fail":     failFile,
		"drift_test.go": "package shop\n",
	} {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		create(t, file, text)
	}
	return saved
}

func TestWrongGuessNamesTheRightOne(t *testing.T) {
	testkit.Thorough(t)
	lines := contentOf(t, "testdata/guesses.txt")
	lines = strings.ReplaceAll(lines, "FILE", inPackageWithFailures(t))
	// Advice may have the placeholder FILE where the test has a real file, and calls the program by its path.
	plain := strings.NewReplacer(self(), "replay", "FILE", "testdata/driftlock/TestDrift.json", `\`, "/")
	for line := range strings.Lines(lines) {
		typed, want, isGuess := strings.Cut(strings.TrimSpace(line), " => ")
		if !isGuess {
			continue
		}
		status, _, errs := replay(typed)
		answer := strings.Join(strings.Fields(plain.Replace(errs)), " ")
		switch {
		case want == "works" && status <= 1:
		case status != 2 || !strings.Contains(answer, want):
			t.Errorf("replay %s: status %d, want 2 with %q:\n%s", typed, status, want, errs)
		}
	}
}

func TestFailFileNamesOnlyTheScenarioOfItsTest(t *testing.T) {
	inPackageWithFailures(t)
	_, _, errs := replay("run testdata/rapid/TestDrift/TestDrift-1.fail")
	if strings.Count(errs, "Replay:") != 1 {
		t.Errorf("want one scenario:\n%s", errs)
	}
}

var (
	advisedWord = regexp.MustCompile(`\{replay\} (\w+)|--([a-z-]+)`)
	advisedSet  = regexp.MustCompile(`--set '?[\w.]+=[^ ,]+`)
)

// The table cannot go stale: each guess is still wrong, and each command, flag and field that it advises exists.
func TestGuessesAdviseWhatExists(t *testing.T) {
	commands := make(map[string]*cobra.Command)
	for _, cmd := range rootCommand().Commands() {
		cmd.InitDefaultHelpFlag()
		commands[cmd.Name()] = cmd
	}
	for _, g := range guesses {
		for in := range strings.FieldsSeq(g.in) {
			for name := range strings.FieldsSeq(g.names) {
				isCommand := in == asCommand && commands[name] != nil
				isFlag := in != asCommand && commands[in].Flags().Lookup(name) != nil
				if isCommand || isFlag {
					t.Errorf("%s has %s, so that is no wrong guess", in, name)
				}
			}
			about := in // the command whose flags the advice names
			for _, match := range advisedWord.FindAllStringSubmatch(g.advice, -1) {
				command, flag := match[1], match[2]
				if command != "" {
					about = command
				}
				if commands[about] == nil || flag != "" && commands[about].Flags().Lookup(flag) == nil {
					t.Errorf("in %s, %q advises %s, which does not exist", in, g.advice, match[0])
				}
			}
		}
		for _, set := range advisedSet.FindAllString(g.advice, -1) {
			set = strings.ReplaceAll(set, "'", "")
			expect(t, "run chrony-slew --print "+set, 0)
			expect(t, "run handover:1 --print "+set, 0)
		}
	}
}
