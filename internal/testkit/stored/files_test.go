package stored

import (
	"slices"
	"strings"
	"testing"
)

// todaysNames replaces the numbers by which the first release named invariants.
var todaysNames = strings.NewReplacer(`"I2"`, `"trusted-too-long"`, `"I6"`, `"wrong-result"`)

// TestScenarioFiles reads each kept scenario and prints it again, which must lose no value. The catalogue of b92afa47 has
// every kind of fault.
func TestScenarioFiles(t *testing.T) {
	files := slices.Concat(
		glob(t, "testdata/files/*/scenario-*.json"),
		glob(t, "testdata/files/*/catalogue/*.json"),
		glob(t, "testdata/files/*/failures/*/driftlock/*.json"),
		glob(t, "workloads/*/*/testdata/*/*.json"),
		glob(t, "workloads/*/*/testdata/*/*/*.json"),
	)
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			wantValues(t, succeed(t, ".", replay(t), "run", file, "--print"), todaysNames.Replace(read(t, file)))
		})
	}
}

// TestPackedScenarios reads each kept word of a line "No file". Beside it is the file that the same test has saved.
func TestPackedScenarios(t *testing.T) {
	for _, file := range glob(t, "testdata/files/*/*.packed") {
		word, saved := strings.TrimSpace(read(t, file)), read(t, strings.TrimSuffix(file, ".packed")+".json")
		wantValues(t, succeed(t, ".", replay(t), "run", word, "--print"), saved)
	}
}
