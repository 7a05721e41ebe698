package overlay

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"driftlock/internal/textio/cmdline"
)

// A Build says how to run the go command so that it builds with machines.
type Build struct {
	Go      string   // the go command
	Flags   []string // -overlay, and -toolexec unless GOFLAGS has the user's own
	Env     []string // more variables; a downloaded toolchain needs some
	goflags string   // the user's
	changed []string // the packages of the standard library that the overlay changes
}

// A toolchain is what "go env" says.
type toolchain struct{ GOROOT, GOVERSION, GOMODCACHE, GOFLAGS string }

// Prepare writes the overlay for the toolchain that the go command chooses in dir. If the edits are not tested with
// that, it runs the self-test, and says so on progress.
func Prepare(dir string, progress io.Writer) (*Build, error) {
	tools, err := findToolchain(dir)
	if err != nil {
		return nil, err
	}
	version, err := tools.release()
	if err != nil {
		return nil, err
	}
	files, err := generate(tools.GOROOT, version, func(int) string { return "true" })
	if err != nil {
		return nil, fmt.Errorf("the source of %s in %s is not as expected; update Driftlock, or choose another Go:\n%w",
			tools.GOVERSION, tools.GOROOT, err)
	}
	build, err := tools.build(files)
	if err != nil {
		return nil, err
	}
	err = build.addWrapper(tools)
	if err != nil || slices.Contains(versions, version) {
		return build, err
	}
	fmt.Fprintf(progress, "Driftlock is not tested with %s. Running the self-test of full simulation.\n", tools.GOVERSION)
	err = build.selfTest(dir, version)
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(progress, "The self-test passed.")
	return build, nil
}

// addWrapper lets the build prepare packages for simtest.OwnVariables. A wrapper of the user's takes its place, on the
// command line by coming later.
func (b *Build) addWrapper(tools toolchain) error {
	cache, err := CacheDir()
	if err != nil {
		return err
	}
	if strings.Contains(b.goflags, "-toolexec=") && !strings.Contains(b.goflags, filepath.Join(cache, "prepare-")) {
		return nil
	}
	wrapper, err := tools.wrapper(cache)
	b.Flags = append(b.Flags, "-toolexec="+quoted(wrapper, "'"))
	return err
}

// OmitDebugInfo spares the compiler the work on DWARF, which "go test" strips from a binary that it does not keep.
// The user's -gcflags take precedence, on the command line by coming later.
func (b *Build) OmitDebugInfo() {
	if !strings.Contains(b.goflags, "-gcflags=") {
		b.Flags = append(b.Flags, cmdline.NoDWARF.String())
	}
}

// OmitSymbols lets "go test -c" link as quickly as "go test" does. The user's -ldflags take precedence in the same way.
func (b *Build) OmitSymbols() {
	if !strings.Contains(b.goflags, "-ldflags=") {
		b.Flags = append(b.Flags, cmdline.NoSymbols.String())
	}
}

// Command returns a go command, such as "test", that builds with machines.
func (b *Build) Command(verb string, args ...string) *exec.Cmd {
	cmd := exec.Command(b.Go, slices.Concat([]string{verb}, b.Flags, args)...)
	cmd.Env = append(os.Environ(), b.Env...)
	return cmd
}

// Environment returns the variables with which every go command builds with machines.
func (b *Build) Environment() []string {
	flags := b.goflags
	for _, flag := range b.Flags {
		if flag = quoted(flag, `"`); !strings.Contains(flags, flag) {
			flags = strings.TrimSpace(flags + " " + flag)
		}
	}
	return append([]string{"GOFLAGS=" + flags}, b.Env...)
}

// quoted returns a word as the go command expects it in a list.
func quoted(word, quote string) string {
	if strings.ContainsAny(word, " \t") {
		return quote + word + quote
	}
	return word
}

func findToolchain(dir string) (tools toolchain, err error) {
	var stderr strings.Builder
	cmd := exec.Command("go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE", "GOFLAGS")
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return tools, fmt.Errorf("go env: %w %s", err, strings.TrimSpace(stderr.String()))
	}
	err = json.Unmarshal(out, &tools)
	return tools, err
}

// release returns "go1.27" for go1.27.5. It refuses a release with which the edits are not tested, unless the user
// wants to try it.
func (t toolchain) release() (string, error) {
	version := regexp.MustCompile(`^go\d+\.\d+`).FindString(t.GOVERSION)
	if !slices.Contains(versions, version) && os.Getenv(cmdline.UntestedVariable) != "1" {
		return "", fmt.Errorf("full simulation is tested with %s to %s, and this is %s. Set %s=1 to try it after a self-test, "+
			"or update Driftlock. If your go.mod allows a tested version, GOTOOLCHAIN can choose it",
			versions[0], versions[len(versions)-1], t.GOVERSION, cmdline.UntestedVariable)
	}
	return version, nil
}

func (t toolchain) build(files sources) (*Build, error) {
	cache, err := CacheDir()
	if err != nil {
		return nil, err
	}
	if strings.Contains(t.GOFLAGS, "-overlay=") && !strings.Contains(t.GOFLAGS, "-overlay="+cache) {
		return nil, fmt.Errorf("GOFLAGS is %q: %w", t.GOFLAGS, ErrOtherOverlay)
	}
	b := &Build{Go: "go", goflags: t.GOFLAGS}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		b.changed = append(b.changed, path.Dir(file))
	}
	goroot := t.GOROOT
	if inside, err := filepath.Rel(t.GOMODCACHE, goroot); err == nil && filepath.IsLocal(inside) {
		if goroot, err = alias(cache, goroot); err != nil {
			return nil, err
		}
		bin := filepath.Join(goroot, "bin")
		b.Go = filepath.Join(bin, "go")
		b.Env = []string{
			"GOROOT=" + goroot,
			"GOTOOLCHAIN=local",
			"PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH"),
		}
	}
	file, err := files.write(cache, goroot)
	if err != nil {
		return nil, fmt.Errorf("%w: set DRIFTLOCK_CACHE to a folder that you may write to", err)
	}
	b.Flags = []string{"-overlay=" + file}
	return b, nil
}

// ErrOtherOverlay means that the user has an overlay of their own.
var ErrOtherOverlay = errors.New("full simulation needs the flag -overlay, and the go command takes only one: leave yours out")

// alias gives a downloaded toolchain a path outside the module cache, in which overlays do not apply.
// It is a symbolic link, or a copy on systems that have none.
func alias(cache, goroot string) (string, error) {
	name := filepath.Join(cache, fmt.Sprintf("goroot-%.8x", sha256.Sum256([]byte(goroot))))
	exists := func() bool {
		_, err := os.Stat(name)
		return err == nil
	}
	if err := os.MkdirAll(cache, 0o777); err != nil {
		return "", err
	}
	if os.Symlink(goroot, name) == nil || exists() {
		return name, nil
	}
	temp, err := os.MkdirTemp(cache, "new-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(temp)
	if err := os.CopyFS(temp, os.DirFS(goroot)); err != nil {
		return "", err
	}
	if err := os.Rename(temp, name); err != nil && !exists() {
		return "", err
	}
	return name, nil
}
