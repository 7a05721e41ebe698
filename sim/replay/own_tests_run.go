package replay

// This file starts a test of the user's module, and prints its answer.

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/fullsim/gotest"
	"driftlock/internal/job"
	"driftlock/internal/textio/cmdline"
	"driftlock/internal/textio/output"
	"driftlock/sim/internal/replayproto"

	"github.com/spf13/cobra"
)

// show prints what the test says about its scenario.
func (t *ownTest) show(cmd *cobra.Command, v view, task replayproto.Task) error {
	if err := output.RunPage.Check(v.html); err != nil {
		return err
	}
	a, err := t.ask(cmd, v, task)
	if err != nil {
		return err
	}
	io.WriteString(paragraphs(cmd), a.Text) // execute reports a failed write
	if v.json {
		if err := t.printJSON(cmd.OutOrStdout(), a.Answer); err != nil {
			return err
		}
	}
	if v.html != "" {
		if a.page == nil {
			return fmt.Errorf("--html %s: %s has left no run to draw", v.html, t.name)
		}
		if err := output.RunPage.Write(v.html, a.page); err != nil {
			return err
		}
		fmt.Fprintf(paragraphs(cmd), "Picture: %s\n", v.html)
	}
	if a.Failure != "" {
		return errViolation
	}
	return nil
}

// printJSON prints the test's report with the final result. The test may have failed after its report, or have made none.
func (t *ownTest) printJSON(w io.Writer, a replayproto.Answer) error {
	var reported map[string]json.RawMessage
	if err := json.Unmarshal(a.Report, &reported); err != nil { // null if there is none
		return err
	}
	report := map[string]any{"scenario": t.source.Scenario.Name, "argv": argv(t.runArgs()...)}
	for key, value := range reported {
		report[key] = value
	}
	report["ok"] = a.Failure == ""
	if a.Failure != "" {
		report["failure"] = a.Failure
	}
	text, err := json.Marshal(report)
	if err != nil {
		return err
	}
	return job.WriteJSON(w, jsontext.Value(text))
}

// An answer is all that a test has left.
type answer struct {
	replayproto.Answer
	page []byte // nil: there is none
}

// ask starts the test, and returns an error unless that has run the scenario.
func (t *ownTest) ask(cmd *cobra.Command, v view, task replayproto.Task) (a answer, err error) {
	temp, err := os.MkdirTemp("", "driftlock-replay")
	if err != nil {
		return a, err
	}
	defer os.RemoveAll(temp)
	answerFile, pageFile := filepath.Join(temp, "answer"), filepath.Join(temp, "page")
	copied := filepath.Join(temp, "scenario.json")
	if err := os.WriteFile(copied, t.source.Scenario.AppendJSON(nil), 0o600); err != nil {
		return a, err
	}
	flags, err := t.testFlags(v, task, answerFile)
	if err != nil {
		return a, err
	}
	flags = append(flags, "-rapid.failfile="+cmp.Or(t.savedFile(), copied))
	if v.html != "" {
		flags = append(flags, "-"+cmdline.HTMLFlag+"="+pageFile)
	}

	ctx, stop := untilInterrupted(cmd.Context())
	defer stop()
	exit := t.goTest(cmd.ErrOrStderr(), flags)
	if ctx.Err() != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "Interrupted: %s has not ended.\n", t.name)
		return a, errIncomplete
	}
	if a.Answer, err = t.readAnswer(answerFile, exit); err != nil {
		return a, err
	}
	a.Text = strings.ReplaceAll(a.Text, copied, t.sourceInReport())
	a.page, _ = os.ReadFile(pageFile)
	return a, nil
}

// sourceInReport returns what the test's report calls its scenario: the arguments that the user has typed.
func (t *ownTest) sourceInReport() string {
	return strings.Replace(cmdline.Join(t.source.RunArgs()[1:]...), t.source.Name, t.source.ShortName(), 1)
}

// savedFile returns the scenario's file from the folder of the test, or "" if the scenario is changed or lies elsewhere.
func (t *ownTest) savedFile() string {
	place := replayproto.Locate(t.source.Name)
	if place.Dir != t.dir || len(t.source.Set) > 0 {
		return ""
	}
	return place.File
}

// testFlags returns the flags that tell the test binary what to do.
func (t *ownTest) testFlags(v view, task replayproto.Task, answerFile string) ([]string, error) {
	origin, err := filepath.Abs(t.source.Name)
	if err != nil {
		return nil, err
	}
	request, err := json.Marshal(replayproto.Request{
		Task: task, Test: t.name, AnswerFile: answerFile, Origin: origin, Program: t.program(), Args: t.runArgs(), Filter: v.filter,
	})
	flags := []string{"-" + replayproto.Flag + "=" + string(request), "-driftlock.at=" + v.at.String()}
	if task != replayproto.Diff {
		return flags, err
	}
	if t.source.Scenario.RapidDraws != "" { // rapid tries the saved draws before its random cases
		return append(flags, "-rapid.checks=0"), err
	}
	if t.isShort() { // rapid then makes a fifth of its checks
		return append(flags, "-rapid.checks=5", "-rapid.seed=1"), err
	}
	return append(flags, "-rapid.checks=1", "-rapid.seed=1"), err
}

// program returns the words that call replay in the commands that the test prints. A packed scenario has no path that leads
// to the test, so those commands must change to its folder.
func (t *ownTest) program() []string {
	words := argv()
	if replayproto.IsPacked(t.source.Name) && words[0] == "go" {
		return slices.Insert(words, 1, "-C", t.dir)
	}
	return words
}

// isShort reports whether the test runs with -short.
func (t *ownTest) isShort() bool {
	goflags, _ := exec.Command("go", "env", "-json=false", "GOFLAGS").Output() // go test reports the same error
	isShort, _ := strconv.ParseBool(gotest.Parse(strings.Fields(string(goflags)), t.goFlags).Value("short"))
	return isShort
}

// splitFlags separates the flags of --go that the scenario's file lists as the test's own. The go command must not read those,
// because it may have a flag of the same name.
func (t *ownTest) splitFlags() (ofGo, own []string) {
	for _, word := range t.goFlags {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if slices.Contains(t.source.Scenario.CheckedWith.Flags, name) {
			own = append(own, word)
		} else {
			ofGo = append(ofGo, word)
		}
	}
	return ofGo, own
}

// goTest runs the test. The package is the working directory of go, and no shell reads the arguments.
func (t *ownTest) goTest(log io.Writer, flags []string) error {
	ofGo, own := t.splitFlags()
	start := slices.Concat([]string{"test", "-C", t.dir}, ofGo, []string{"-run=" + cmdline.RunPattern(t.name)})
	shown := slices.Concat(start, cmdline.AfterArgs(own))
	args := slices.Concat(start, []string{"-vet=off", "-json=false"}, flags, cmdline.AfterArgs(own))
	defer fmt.Fprintln(log)
	if t.source.Scenario.ReplayTest != "" {
		fmt.Fprintln(log, "Starting:", commandLine(shown...))
		return gotest.Run(args[1:], log, log)
	}
	fmt.Fprintln(log, "Starting: go", cmdline.Join(shown...))
	test := exec.Command("go", args...)
	test.Stdout, test.Stderr = log, log
	return gotest.RunGo(test)
}

// notRun returns the error for a test that has left no answer. HasFailed is about go test.
func (t *ownTest) notRun(hasFailed bool) error {
	why := "The test has skipped itself, or does not exist: --go=-v shows which.\n" +
		"If it has a new name, rename the file or add --test=NAME. If it has a build tag, add --go=-tags=TAG"
	if hasFailed {
		why = "The build or the test has failed before that: see the output of go test above"
	}
	return fmt.Errorf("%s has not run %s, so nothing is known about the failure.\n%s", t.name, t.source.ShortName(), why)
}

// readAnswer returns what the test has answered. Exit is the result of go test.
func (t *ownTest) readAnswer(file string, exit error) (a replayproto.Answer, err error) {
	_, hasFailed := errors.AsType[*exec.ExitError](exit)
	if exit != nil && !hasFailed {
		return a, exit
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return a, t.notRun(hasFailed)
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return a, fmt.Errorf("the answer of %s cannot be read: %w", t.name, err)
	}
	switch {
	case a.Problem != "":
		return a, errors.New(a.Problem)
	case hasFailed && a.Failure == "":
		a.FailedOutside()
		a.Text += fmt.Sprintf("%s has failed outside of the checks of the run: see its output above.\n", t.name)
	case a.Text == "":
		return a, fmt.Errorf("%s was skipped before it had run %s to its end", t.name, t.source.ShortName())
	}
	return a, nil
}
