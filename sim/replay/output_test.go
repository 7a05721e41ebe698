package replay

import (
	"os"
	"path/filepath"
	"testing"

	"driftlock/internal/testkit"
)

const tinySweep = "tune --factor 0.01,0.02 --nodes 1 --runs 1"

func TestNoCommandReplacesAFileOfTheUser(t *testing.T) {
	testkit.Thorough(t)
	former, _ := filepath.Abs("../../internal/testkit/stored/testdata/files/2636878/search/whole.jsonl")
	t.Chdir(t.TempDir())
	create(t, "former.jsonl", contentOf(t, former))
	expect(t, "search --space drift --seeds 2 --records search.jsonl", 0)
	expect(t, tinySweep+" --records sweep.jsonl", 0)
	report := []string{"index.html", "sweep.csv", "sweep.json"}
	for line, files := range map[string][]string{
		"play --out .":                     {"index.html", "play.wasm", "wasm_exec.js"},
		tinySweep + " --out .":             report,
		"merge sweep.jsonl --out .":        report,
		tinySweep + " --records mine":      {"mine"},
		"search --records mine":            {"mine"},
		"search --space drift --html mine": {"mine"},
		"run chrony-slew --html mine":      {"mine"},
		"shrink slow-clock --html mine":    {"mine"},
		"merge search.jsonl --out mine":    {"mine"},
		"merge former.jsonl --out mine":    {"mine"},
	} {
		for _, file := range files {
			for _, text := range []string{`{"command":"make"}`, `{"record":"search"}`, `{"sum": 3}`} {
				create(t, file, text)
				if expect(t, line, 2, file); contentOf(t, file) != text {
					t.Errorf("replay %s replaced %s", line, file)
				}
			}
			os.Remove(file)
		}
	}
}

func TestCommandsReplaceTheirOwnOutputOnly(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{tinySweep, "tune --factor 0.01 --drift 100ppm --runs 1", tinySweep} {
		expect(t, line+" --out report", 0)
	}
	expect(t, "run chrony-slew --html report/index.html", 2, "is not the page of a run")
	expect(t, "play --out report", 2, `is not the page of "replay play"`)
	expect(t, "run chrony-slew --html index.html", 1)
	expect(t, "run slow-clock --html index.html", 1)
	expect(t, tinySweep+" --out .", 2, "is not the page of a sweep")
}
