package replay

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/scenario"
)

// loggedFailures has the tests of testdata/shop whose logs are replayed, and what each reports.
var loggedFailures = map[string]string{
	"TestStock":               "oversold",
	"TestLoggedProperty":      "no room for 1234 orders",
	"TestLoggedInput":         "no room for 12 items",
	"TestLoggedFixedScenario": "oversold",
}

var (
	noFileLine  = regexp.MustCompile(`No file: (?:\S+=\S+ )*go -C shop tool replay (run packed:\S+ --test=\w+)\n`)
	commandRows = regexp.MustCompile(`(?m)^(Debug|Moment): .*\n`)
)

// replayFromLog checks that the line "No file" of a log gives the same report as the saved file, which it then deletes. The
// current folder is that of the test.
func replayFromLog(t *testing.T, test, log string) (command string) {
	t.Helper()
	line := noFileLine.FindStringSubmatch(log)
	if line == nil {
		t.Fatalf("no line \"No file\" in\n%s", log)
	}
	file := "testdata/driftlock/" + test + ".json"
	ofFile := strings.ReplaceAll(expect(t, "run "+file, 1, loggedFailures[test]), file, replayproto.PackedName)
	shell(t, "rm -rf testdata")
	ofLog := expect(t, line[1], 1)
	if commandRows.ReplaceAllString(ofLog, "") != commandRows.ReplaceAllString(ofFile, "") {
		t.Errorf("the log gives\n%s\nand the file\n%s", ofLog, ofFile)
	}
	if strings.Contains(ofLog, "go tool replay run packed:") {
		t.Errorf("a command doesn't change to the folder of the test:\n%s", ofLog)
	}
	return line[1]
}

func TestFailureReplaysFromItsLog(t *testing.T) {
	newShop(t)
	t.Chdir("shop")
	replaceGoTest(t, `cd "$3"; run=${4#-}; shift 6; exec ./shop.test "-test.$run" "$@"`)
	for test := range loggedFailures {
		t.Run(test, func(t *testing.T) {
			fail := "! CI=true ./shop.test -test.run=" + test + "$"
			command := replayFromLog(t, test, shell(t, "rm -rf testdata; "+fail))
			shell(t, fail)
			replayFromLog(t, test, shell(t, fail)) // now it is the saved file that fails

			t.Setenv("FIXED", "1")
			expect(t, command, 0)
		})
	}
	t.Run("not saved", func(t *testing.T) {
		for _, script := range []string{
			"! CI=true ./shop.test -test.run=LoggedProperty -rapid.nofailfile",
			"touch testdata; ! ./shop.test -test.run=LoggedProperty", // a file can't hold a folder
		} {
			log := shell(t, "rm -rf testdata; "+script)
			line := noFileLine.FindStringSubmatch(log)
			if line == nil {
				t.Fatalf("%s: no line \"No file\" in\n%s", script, log)
			}
			expect(t, line[1], 1, loggedFailures["TestLoggedProperty"])
		}
	})
}

func TestFailureInFullSimulationReplaysFromItsLog(t *testing.T) {
	testkit.Long(t)
	newShop(t)
	t.Chdir("shop")
	if err := os.RemoveAll("testdata"); err != nil {
		t.Fatal(err)
	}
	const test = "TestLoggedProperty"
	t.Setenv("CI", "true")
	_, out, errs := replay("test -vet=off -run=" + test)
	replayFromLog(t, test, out+errs)
}

func TestDamagedPackedScenario(t *testing.T) {
	word := replayproto.Pack(scenario.Plain(2, 3))
	begin, end := word[:len(word)/2], word[len(word)/2:]
	for _, args := range []string{begin, begin + " x" + end[2:], begin + "… --test=TestShip", "packed:"} {
		for _, command := range []string{"run ", "diff ", "shrink "} {
			expect(t, command+args, 2, "the packed scenario is incomplete or damaged")
		}
	}
}

func TestPackedScenarioMayBeWrapped(t *testing.T) {
	sc := scenario.Plain(2, 3)
	word := replayproto.Pack(sc)
	for _, words := range [][]string{{word + "."}, {word[:80], word[80:160], word[160:] + "."}, {word[:80] + "\r\n\t " + word[80:] + " "}} {
		var out, errs strings.Builder
		execute(slices.Concat([]string{"run"}, words, []string{"--print"}), &out, &errs)
		if out.String() != string(sc.AppendJSON(nil)) {
			t.Errorf("%q gives another scenario:\n%s%s", words, &out, &errs)
		}
	}
}

func TestLinesWorkWithoutTheTool(t *testing.T) {
	newShop(t)
	shell(t, "go mod edit -droptool driftlock/cmd/replay -droptool driftlock/cmd/tool/replay")
	t.Chdir("shop")
	log := shell(t, "rm -r testdata; ! CI=true ./shop.test -test.run=LoggedProperty")
	for _, label := range []string{"Replay", "No file"} {
		line := regexp.MustCompile(label + `: +(DRIFTLOCK_SCENARIO=\S+) go test `).FindStringSubmatch(log)
		if line == nil {
			t.Fatalf("the line %q is no go test:\n%s", label, log)
		}
		out := shell(t, "! "+line[1]+" ./shop.test -test.run=LoggedProperty; rm -rf testdata")
		if !strings.Contains(out, loggedFailures["TestLoggedProperty"]) || strings.Contains(out, "Seed:") {
			t.Errorf("the line %q doesn't replay the failure:\n%s", label, out)
		}
	}
}

func TestPassOfASeedIsNoAllClearForATest(t *testing.T) {
	expect(t, "run drift:7", 0, "that test ran a different scenario")
}
