package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/recorded"
)

var (
	shownReport  = regexp.MustCompile("(?s)```\n(With: .*?)```")
	shownCommand = regexp.MustCompile("```\n\\$ (go tool replay .*testdata/.*)\n([^`]*)```")
)

// TestReadme follows README.md in an empty module. It installs Driftlock, builds the examples, and compares what the property and
// the replay of its failure print. To use the build cache, it takes this folder for the repository; TestInstall takes a commit.
// It follows the guide to properties in the same module. The tests of cmd/replay check the commands that need no file.
func TestReadme(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	yours := machine{t, t.TempDir(), []string{"GOWORK=off", "DRIFTLOCK=" + root, testkit.ShrinkTime}}
	yours.run("go mod init yours", 0)
	yours.run(strings.ReplaceAll(strings.Join(installCommands(t), "\n"), "@$COMMIT", ""), 0)
	writeExamples(t, yours.dir)
	readme := readText(t, "README.md")

	// One failure goes through the three jobs, so the other tests, which fail too, wait until later.
	yours.run("mv lease_test.go lease.txt && mv pause_test.go pause.txt", 0)
	got := yours.run("go test -vet=off . -rapid.seed=1", 1, "trusted-too-long")
	shown := shownReport.FindStringSubmatch(readme)
	if shown == nil {
		t.Fatal("README.md shows no report")
	}
	recorded.Excerpt(t, "README.md", shown[1], got)
	if !strings.Contains(got, "Replay:  go tool replay run testdata/driftlock/TestDrift.json") {
		t.Errorf("the report lacks the command that README.md goes on with:\n%s", got)
	}
	commands := shownCommand.FindAllStringSubmatch(readme, -1)
	if len(commands) == 0 {
		t.Error("README.md does not replay the saved scenario")
	}
	for _, command := range commands {
		recorded.Excerpt(t, "README.md", command[2], yours.run(command[1], 1))
	}
	yours.run(`sed -i.old 's/Factor(0.01)/Factor(0.02)/' drift_test.go && go test -vet=off . -rapid.seed=1`, 0)

	followPauseExample(yours)
	followPropertiesGuide(yours)

	yours.run("mv lease.txt lease_test.go && go test -vet=off . -run TestExport -rapid.seed=1", 1, "two-holders", "stop the work")

	// A copy of that test finds a key that gets its TTL in a second command, although the work now stops in time.
	lease := strings.NewReplacer(
		"9980*time.Millisecond", "9*time.Second",
		`10*time.Second).Val() &&`, `0).Val() && rdb.PExpire(ctx, "lock", 10*time.Second).Val() &&`,
	).Replace(readText(t, filepath.Join(yours.dir, "lease_test.go")))
	yours.save("lease_test.go", lease)
	yours.run("rm -r testdata && go test -vet=off . -run TestExport -rapid.seed=1", 1, "no-recovery", "SET with NX and PX")
}

// followPauseExample checks that the guide's paused holder fails with the report that the page shows, that it passes with
// the page's fencing token, and that it is the token which makes it pass.
func followPauseExample(yours machine) {
	const page, test = "docs/properties.md", "go test -vet=off -run TestPause"
	t := yours.t
	yours.run("mv pause.txt pause_test.go", 0)
	recorded.Excerpt(t, page, codeBlockOf(t, page, "Broken:"), yours.run(test, 1, "two-holders", "redlock.WithFencing"))

	start, _, _ := strings.Cut(readText(t, filepath.Join(yours.dir, "pause_test.go")), "func work(")
	fenced := start + codeBlockOf(t, page, "func work(")
	yours.save("pause_test.go", fenced)
	yours.run(test, 0)

	plain := strings.NewReplacer("fence, _ := token.Fence()", "", "WriteFenced(p.Context(), fence)", "Write(p.Context())")
	yours.save("pause_test.go", plain.Replace(fenced))
	yours.run(test, 1, "stale-write")
	yours.run("rm pause_test.go testdata/driftlock/TestPause*", 0)
}

// codeBlockOf returns the first code block of a page that has this beginning.
func codeBlockOf(t *testing.T, page, beginning string) string {
	t.Helper()
	block := regexp.MustCompile("(?s)```\\w*\n(" + regexp.QuoteMeta(beginning) + ".*?)```")
	match := block.FindStringSubmatch(readText(t, page))
	if match == nil {
		t.Fatalf("%s has no block that begins with %q", page, beginning)
	}
	return match[1]
}

// save writes a file in the machine's folder.
func (m machine) save(file, text string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, file), []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

// followPropertiesGuide pastes the first property of docs/properties.md, compares its report and its trace with the page,
// and checks that the saved failure is a regression test: it fails before the page's fix, and passes after it.
func followPropertiesGuide(yours machine) {
	const page = "docs/properties.md"
	t := yours.t
	block := func(beginning string) string { return codeBlockOf(t, page, beginning) }
	save := func(code string) { yours.save("job_test.go", code) }

	code := block("package shop") + "\n" + codeBlockOf(t, "docs/reference/search.md", "func TestJobRegression")
	save(code)
	recorded.Excerpt(t, page, block("With:"), yours.run("go test -vet=off -run '^TestJob$' -rapid.seed=1", 1))
	rerun, trace, _ := strings.Cut(block("$ go tool replay run"), "\n")
	recorded.Excerpt(t, page, trace, yours.run(strings.TrimPrefix(rerun, "$ "), 1))
	yours.run("go test -vet=off -run TestJobRegression", 1, "the job has outlasted its lock")
	yours.run("rm -r testdata/rapid && go test -vet=off -run '^TestJob$' -rapid.checks=0", 1, "the job has outlasted its lock")

	code = strings.Replace(code, "lock := p.Lock()\n", block("lock := "), 1)
	code = strings.Replace(code, `"driftlock/sim"`, `"driftlock/redlock"; "driftlock/sim"`, 1)
	save(code)
	yours.run("go test -vet=off -run TestJob -rapid.seed=1 && rm job_test.go testdata/driftlock/TestJob*", 0)
}
