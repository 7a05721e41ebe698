package repotest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// address is where the test's repository seems to be. Git is told to look for it on disk.
const address = "git.example.invalid/acme/driftlock.git"

// A machine runs shell commands in one folder.
type machine struct {
	t   *testing.T
	dir string
	env []string
}

// in returns the machine in another folder, and with more environment.
func (m machine) in(dir string, env ...string) machine {
	m.t.Helper()
	if err := os.MkdirAll(dir, 0o777); err != nil {
		m.t.Fatal(err)
	}
	return machine{m.t, dir, slices.Concat(m.env, env)}
}

// run runs a script, which must end with that status and print each of the texts.
func (m machine) run(script string, status int, texts ...string) string {
	m.t.Helper()
	testkit.Unix(m.t)
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), m.env...)
	out, err := cmd.CombinedOutput()
	lacks := func(text string) bool { return !strings.Contains(string(out), text) }
	if cmd.ProcessState.ExitCode() != status || slices.ContainsFunc(texts, lacks) {
		m.t.Fatalf("%s: %v, want status %d and %q\n%s", script, err, status, texts, out)
	}
	return strings.TrimSpace(string(out))
}

// TestInstall follows the README against a git repository with the files of this tree. Then a teammate
// builds a clone of that module from git, and CI from a module proxy's zip, each with an empty module cache.
func TestInstall(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	top := t.TempDir()
	here := machine{t, ".", nil}
	proxies := here.run(`echo "file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"`, 0)
	here = here.in(".", "TOP="+top, "GOWORK=off", "GOFLAGS=-modcacherw -trimpath", "GOMODCACHE="+top+"/modules",
		"GOPROXY="+proxies, "GOSUMDB=off", "GOPRIVATE="+address, "DRIFTLOCK="+address,
		"GIT_CONFIG_GLOBAL="+top+"/gitconfig")
	commit := here.run(publish, 0)

	author := here.in(top+"/author", "COMMIT="+commit)
	author.run("git init -q && go mod init yours", 0)
	author.run(strings.Join(installCommands(t), "\n"), 0)
	writeExamples(t, author.dir)
	author.run("rm drift_test.go pause_test.go", 0) // the recipe for CI is followed with one failure
	author.run("go mod tidy && git add . && git commit -qm service && cat go.mod", 0, address+" v0.0.0-", commit[:12])
	author.run(`mv "$GOMODCACHE/cache/download" "$TOP/proxy" && rm -r "$GOMODCACHE"`, 0)

	teammate := here.in(top + "/teammate")
	teammate.run("git clone -q ../author . && go build ./... && go tool replay --version", 0, commit[:12])
	teammate.run("go test . -rapid.seed=1", 1, "two-holders")
	teammate.run("go tool replay search", 1, "go tool replay run driftlock-")
	teammate.run("go tool replay run driftlock-*.json --html run.html || cat run.html", 0, "<code>go tool replay run ")
	teammate.run(`GOBIN="$TOP/bin" go install driftlock/cmd/replay`, 0)
	teammate.run(`go mod vendor && rm -r "$GOMODCACHE" "$TOP/driftlock.git"`, 0)
	teammate.run("GOPROXY=off go tool replay scenarios", 0, "go tool replay run NAME")
	here.in(top+"/empty", "PATH="+top+"/bin:"+os.Getenv("PATH")).run("replay search", 1, "  replay run driftlock-")

	ci := here.in(top+"/ci", "GOPRIVATE=", "GOPROXY=file://"+top+"/proxy,"+proxies)
	ci.run("git clone -q ../author .", 0)
	followRecipe(ci, readText(t, "docs/ci/test.yml"))
}

// TestInstallInApplication follows the README in a module with dependencies of its own. It must build afterwards,
// and keep each version that is not below what we need.
func TestInstallInApplication(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	app := machine{t, t.TempDir(), []string{"GOWORK=off", "DRIFTLOCK=" + root}}
	dependencies := []struct{ module, pkg, before, after string }{
		{"github.com/redis/go-redis/v9", "", "v9.6.3", "v9.24.1"},
		{"golang.org/x/sys", "/cpu", "v0.20.0", "v0.51.0"},
		{"github.com/pkg/errors", "", "v0.8.1", "v0.8.1"},
		{"go.opentelemetry.io/otel", "/attribute", "v1.11.1", "v1.48.0"},
		// We import nothing of this one, so "go get" alone raises it and leaves go.sum incomplete.
		{"github.com/cpuguy83/go-md2man/v2", "/md2man", "v2.0.0", "v2.0.6"},
	}
	app.run("go mod init yours && go mod edit -go=1.24 && echo 'package shop' > app.go", 0)
	for _, d := range dependencies {
		app.run(fmt.Sprintf(`go mod edit -require=%s@%s && echo 'import _ "%s"' >> app.go`, d.module, d.before, d.module+d.pkg), 0)
	}
	app.run("go mod tidy && go mod edit -tool=driftlock/cmd/replay", 0) // as an earlier release has installed it
	app.run(regexp.MustCompile("go mod edit -droptool=[^`]+").FindString(readText(t, "CHANGELOG.md")), 0)

	for i, command := range installCommands(t) {
		app.run(strings.ReplaceAll(command, "@$COMMIT", ""), 0)
		if i > 0 { // the first only says where Driftlock is
			app.run("go build ./...", 0)
		}
	}
	for _, d := range dependencies {
		if got := app.run("go list -m -f {{.Version}} "+d.module, 0); got != d.after {
			t.Errorf("the install changes %s from %s to %s, want %s", d.module, d.before, got, d.after)
		}
	}
	app.run("go tool replay test --env", 0, "-overlay=")
	writeExamples(t, app.dir)
	app.run("go test . -rapid.seed=1", 1, "two-holders")
}

// The README names the version of go-redis that go.mod asks for.
func TestInstallIsDescribed(t *testing.T) {
	required := regexp.MustCompile(`github.com/redis/go-redis/v9 v(\S+)`).FindStringSubmatch(readText(t, "go.mod"))
	if required == nil {
		t.Fatal("go.mod does not require go-redis")
	}
	if version := required[1]; !strings.Contains(readText(t, "README.md"), "go-redis to "+version) {
		t.Errorf("README.md does not say that go-redis is raised to %s", version)
	}
}

// publish commits this tree to a new repository at the address, and prints the commit.
const publish = `git config --global user.name test
git config --global user.email test@example.invalid
git config --global protocol.allow never
git config --global protocol.file.allow always
git config --global "url.file://$TOP/driftlock.git.insteadOf" "https://${DRIFTLOCK%.git}"
export GIT_DIR="$TOP/driftlock.git" GIT_INDEX_FILE="$TOP/index"
git init -q --bare -b main
git --work-tree=. add .
git --work-tree=. commit -qm snapshot
git rev-parse HEAD`

// followRecipe runs the test step of the CI recipe on the manual's failing lease. What the recipe uploads must
// be enough to rerun the failure in a clean checkout.
func followRecipe(ci machine, recipe string) {
	step := regexp.MustCompile(`(?m)^ +run: (.*)$`).FindStringSubmatch(recipe)[1]
	log := ci.run(step, 1, "two-holders")
	_, uploaded, _ := strings.Cut(recipe[strings.Index(recipe, "upload-artifact"):], "path: |")
	ci.run("shopt -s globstar nullglob; tar -cf ../failures.tar "+strings.Join(strings.Fields(uploaded), " "), 0)
	ci.run("git clean -qfd && tar -xf ../failures.tar && cat test.log", 0, "two-holders")
	rerun := regexp.MustCompile(`Replay: +(.*)`).FindStringSubmatch(log)
	if rerun == nil {
		ci.t.Fatalf("the log has no command Replay:\n%s", log)
	}
	ci.run(rerun[1], 1, "two-holders")
}

// installCommands returns the lines of each code block that installs something: that of the README, and that for OpenTelemetry.
func installCommands(t *testing.T) (commands []string) {
	t.Helper()
	text := readText(t, "README.md") + readText(t, "docs/reference/operations.md")
	for _, block := range regexp.MustCompile("(?sm)^```\\w*\n(.*?)\n```").FindAllStringSubmatch(text, -1) {
		if strings.Contains(block[1], "go mod edit") {
			commands = append(commands, strings.Split(block[1], "\n")...)
		}
	}
	if commands == nil || !strings.Contains(commands[0], "$DRIFTLOCK@$COMMIT") {
		t.Fatalf("README.md does not install a commit from the address in $DRIFTLOCK: %q", commands)
	}
	return commands
}

// writeExamples pastes the README's test and its use of the lock into a module, and the pause and the lease of the guide
// to properties. It also imports the module for OpenTelemetry.
func writeExamples(t *testing.T, dir string) {
	t.Helper()
	program := regexp.MustCompile("(?s)```go\n(package .*?)```")
	examples := program.FindAllStringSubmatch(readText(t, "README.md"), -1)
	ofGuide := program.FindAllStringSubmatch(readText(t, "docs/properties.md"), -1)
	if len(examples) != 2 || len(ofGuide) != 3 {
		t.Fatalf("README.md has %d examples and docs/properties.md has %d, want 2 and 3", len(examples), len(ofGuide))
	}
	for file, code := range map[string]string{
		"drift_test.go": examples[0][1],
		"pause_test.go": ofGuide[1][1],
		"ship.go":       examples[1][1],
		"lease_test.go": ofGuide[2][1],
		"otel.go":       "package shop\n\nimport _ \"driftlock/redlock/otel\"\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(code), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
