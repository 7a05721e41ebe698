// Package playback finds the scenario that a command line names, runs it, and reports on the run.
package playback

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"driftlock/cmd/replay/internal/legacy"
	"driftlock/cmd/replay/internal/lookup"
	"driftlock/cmd/replay/internal/searchjob"
	"driftlock/internal/cmdline"
	"driftlock/internal/job"
	"driftlock/internal/sweep"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/spell"
)

// A Source is a scenario, and how the command line names it.
type Source struct {
	Name     string
	Set      []string // the changes that Scenario already has
	Scenario scenario.Scenario
	Recorded *history.History // not nil: the run has happened, and is only judged

	unchanged *scenario.Scenario // Scenario without Set; nil: there are no changes
}

// Load reads a file, "-" for stdin, a name of the catalogue or its beginning, SPACE:SEED, RECORD:SEED,
// or the address of a run in a sweep. Then it sets fields, each given as FIELD=VALUE.
func Load(name string, stdin io.Reader, set ...string) (s Source, err error) {
	s = Source{Name: cmdline.InModule(name)}
	if err := s.read(stdin); err != nil {
		return s, err
	}
	return s.With(set)
}

// With returns a source in which more fields are set, each given as FIELD=VALUE.
func (s Source) With(set []string) (_ Source, err error) {
	if len(set) > 0 {
		s.unchanged = new(s.original())
		s.Set, s.Recorded = slices.Concat(s.Set, set), nil
	}
	s.Scenario, err = lookup.Change(s.Scenario, set)
	return s, err
}

// original returns the scenario as it was read.
func (s Source) original() scenario.Scenario {
	if s.unchanged != nil {
		return *s.unchanged
	}
	return s.Scenario
}

// AboutRapidsSeed is for a user who gives replay what rapid has printed.
const AboutRapidsSeed = "a -rapid.seed repeats the search of a test, and is no seed of replay: " +
	`use the test's line "Replay", or its "Rerun"`

func (s *Source) read(stdin io.Reader) (err error) {
	if s.Name == "-" {
		s.Scenario, s.Recorded, err = legacy.Open("standard input", stdin)
		return err
	}
	if kind := job.KindOf(s.Name); kind != "" {
		return fmt.Errorf("%s is the record of a %s. To read it: %s merge %s",
			s.Name, kind, cmdline.Replay(), cmdline.Quote(s.Name))
	}
	file, err := os.Open(s.Name)
	switch {
	case err == nil:
		defer file.Close()
		s.Scenario, s.Recorded, err = legacy.Open(s.Name, file)
	case strings.HasPrefix(s.Name, sweep.AddressPrefix):
		s.Scenario, err = sweep.ScenarioAt(s.Name)
	case strings.Contains(filepath.Base(s.Name), ":"):
		s.Scenario, err = ofSeed(s.Name)
	case errors.Is(err, fs.ErrNotExist):
		if s.Name, err = fullName(s.Name); err == nil {
			s.Scenario, err = lookup.Scenario(s.Name)
		}
	}
	return err
}

// ofSeed returns the scenario of SPACE:SEED or RECORD:SEED.
func ofSeed(name string) (sc scenario.Scenario, err error) {
	colon := strings.LastIndex(name, ":")
	source := name[:colon]
	seed, err := strconv.ParseUint(name[colon+1:], 10, 64)
	if err != nil {
		return sc, fmt.Errorf("%s: a seed is a number, as in %s:7", name, source)
	}
	if job.KindOf(source) == "" && filepath.Ext(source) == "" {
		sp, err := lookup.FindSpace(source)
		if err != nil {
			return sc, err
		}
		return sp.Generate(seed), nil
	}
	record, err := job.Load[searchjob.Plan, searchjob.Result](source)
	if err != nil {
		return sc, err
	}
	for _, f := range record.Result.Findings {
		if f.Seed == seed {
			return f.Scenario, f.Scenario.Check()
		}
	}
	return sc, fmt.Errorf("%s has no scenario for seed %d. To draw it again: replay %s",
		source, seed, cmdline.Join(record.Plan.RunArgs(seed)...))
}

// fullName returns the one name of the catalogue that a user means.
func fullName(name string) (string, error) {
	found := lookup.Match(name)
	if _, err := strconv.ParseUint(name, 10, 64); err == nil {
		hint := ""
		if len(found) > 0 {
			hint = "; or use the scenario's name, " + found[0]
		}
		return name, fmt.Errorf("%s: a seed needs its space, as in %s:%[1]s%[3]s. Note that %[4]s",
			name, lookup.DefaultSpace, hint, AboutRapidsSeed)
	}
	switch len(found) {
	case 0:
		return name, fmt.Errorf("%s: no such file, and no scenario has that name%s. For a list: replay scenarios",
			name, spell.Hint(name, lookup.Names()))
	case 1:
		return found[0], nil
	}
	return name, fmt.Errorf("%s begins several names: %s", name, strings.Join(found, ", "))
}

// RunArgs returns the arguments with which replay runs the source.
func (s Source) RunArgs() []string {
	args := []string{"run", s.Name}
	if s.Name != "-" && strings.HasPrefix(s.Name, "-") {
		args[1] = "./" + s.Name
	}
	for _, change := range s.Set {
		args = append(args, "--set", change)
	}
	return args
}

var notInFileName = regexp.MustCompile(`[^\w.+-]+`)

// Keep writes a scenario to a new file in the current folder, driftlock-NAME.json or
// driftlock-NAME-2.json and so on, unless one of them has it already.
func Keep(name string, sc scenario.Scenario) (Source, error) {
	name = fmt.Sprintf("driftlock-%.100s", notInFileName.ReplaceAllString(name, "-"))
	text := sc.AppendJSON(nil)
	for n := 1; ; n++ {
		s := Source{Name: name + ".json", Scenario: sc}
		if n > 1 {
			s.Name = fmt.Sprintf("%s-%d.json", name, n)
		}
		old, err := os.ReadFile(s.Name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return s, os.WriteFile(s.Name, text, 0o644)
		case err != nil || bytes.Equal(old, text):
			return s, err
		}
	}
}
