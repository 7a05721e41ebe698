package replay

// This file leads from what users give in place of a scenario, such as the name of a test, to the file that the test saved.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"driftlock/internal/cmdline"
	"driftlock/sim/replay/internal/playback"
)

const (
	savedScenarios = "testdata/driftlock"
	whereTestsSave = "A test that fails saves its scenario in " + savedScenarios + " of its package"
	aboutFailFile  = "a .fail file has rapid's random numbers, and is not a scenario. " + whereTestsSave
)

var (
	assignment    = regexp.MustCompile(`^[a-z_]+[.\[][^/=]*=`) // such as lock.factor=0.02
	laterFailure  = regexp.MustCompile(`\+[^/]+$`)             // ends the name of a test's second file
	notInFailName = regexp.MustCompile(`[^\p{L}\p{Nd}-]`)      // rapid writes _ for these
)

// loadScenario is playback.Load, with a better error for a name that was never meant as a scenario file.
func loadScenario(name string, stdin io.Reader) (playback.Source, error) {
	s, err := playback.Load(name, stdin)
	if err != nil {
		return s, cmp.Or(notAScenario(name), err)
	}
	return s, nil
}

// notAScenario says what a name is instead. It returns nil if it does not know.
func notAScenario(name string) error {
	info, err := os.Stat(name)
	exists := err == nil
	switch {
	case exists && info.IsDir():
		files := scenariosIn(filepath.Join(name, savedScenarios), everyTest)
		if strings.Contains(filepath.ToSlash(name), savedScenarios) {
			files = scenariosIn(name, everyTest)
		}
		return withFiles(name+" is a directory, and not a scenario. "+whereTestsSave, files)
	case filepath.Ext(name) == ".fail": // testdata/rapid/TEST/NAME.fail
		folder := filepath.Dir(name)
		isItsTest := func(test string) bool { return notInFailName.ReplaceAllString(test, "_") == filepath.Base(folder) }
		return withFiles(name+": "+aboutFailFile, scenariosIn(filepath.Join(folder, "../../driftlock"), isItsTest))
	case isGoCode(name):
		files := scenariosIn(filepath.Join(filepath.Dir(name), savedScenarios), everyTest)
		return withFiles(name+" is Go code, which go test runs. "+whereTestsSave, files)
	case exists:
		return nil
	case assignment.MatchString(name):
		return fmt.Errorf("%s is not a scenario. To change that field, use --set %s", name, cmdline.Quote(name))
	case cmdline.IsTestName(name) && filepath.Ext(name) != ".json":
		isItsTest := func(test string) bool { return test == name || strings.HasPrefix(test, name+"/") }
		return withFiles(name+" is the name of a test, and not a scenario. "+whereTestsSave, scenariosIn(savedScenarios, isItsTest))
	}
	return nil
}

func everyTest(string) bool { return true }

// scenariosIn returns the files that some tests have saved in a directory. The file of a subtest is in a subdirectory.
func scenariosIn(dir string, isWanted func(test string) bool) (files []string) {
	// An error only means that there are fewer files to suggest.
	_ = fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		escaped, isJSON := strings.CutSuffix(path, ".json")
		test, _ := url.PathUnescape(laterFailure.ReplaceAllString(escaped, ""))
		if isJSON && isWanted(test) {
			files = append(files, filepath.Join(dir, path))
		}
		return err
	})
	return files
}

// withFiles returns an error that ends with the commands that replay the first few files.
func withFiles(problem string, files []string) error {
	const most = 5
	lines := []string{problem + "."}
	for _, file := range files[:min(len(files), most)] {
		lines = append(lines, "Replay: "+commandLine("run", file))
	}
	if len(files) > most {
		lines = append(lines, fmt.Sprintf("There are %d more files.", len(files)-most))
	}
	return errors.New(strings.Join(lines, "\n"))
}
