package handover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"driftlock/internal/fullsim/overlay"
	"driftlock/internal/textio/cmdline"
)

// build writes this test binary with machines to a file. It sets isRebuild as soon as it has found an earlier build.
func (r recipe) build(ctx context.Context, file string, isRebuild *atomic.Bool) error {
	s, err := openStore()
	if err != nil {
		return err
	}
	tools, err := r.prepare(ctx, s)
	if err != nil {
		return err
	}
	if err := tools.CheckCoverage(r.typed); err != nil {
		return err
	}
	tools.OmitDebugInfo() // as "replay test" does, so that both share the build cache
	tools.OmitSymbols()
	configuration := fmt.Sprintln(tools.Flags, tools.UserFlags(), r.flags(), os.Getenv("GOCACHE"))
	e, err := s.lock(ctx, fmt.Sprintln(configuration, os.Getenv("PWD"), r.target()))
	if err != nil {
		return err
	}
	defer e.unlock()
	isRebuild.Store(e.hasBinary())
	if !isRebuild.Load() { // first builds take turns, or each package of ./... would compile the standard library
		turn, err := s.lock(ctx, configuration)
		if err != nil {
			return err
		}
		defer turn.unlock()
	}
	s.prune(time.Now(), maxBytes)
	if err := r.compile(ctx, tools, e); err != nil {
		return err
	}
	if err := r.verify(ctx, e.binary()); err != nil {
		return err
	}
	return e.copyTo(file)
}

// prepare writes the overlay. Packages take turns, because the first also compiles the wrapper of the compiler.
func (r recipe) prepare(ctx context.Context, s store) (*overlay.Build, error) {
	turn, err := s.lock(ctx, "overlay")
	if err != nil {
		return nil, err
	}
	var tools *overlay.Build
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer turn.unlock()
		tools, err = overlay.Prepare(r.dir, os.Stderr)
	}()
	select {
	case <-done:
		return tools, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// compile brings the binary of an entry up to date. The go command works inside the entry, so it installs the binary by a
// rename, and a build that is killed leaves no part of one.
func (r recipe) compile(ctx context.Context, tools *overlay.Build, e entry) error {
	work := filepath.Join(e.dir(), "work")
	if err := os.MkdirAll(work, 0o777); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	parallelism := cmdline.Words(r.typed.GoFlags("p"))
	cmd := tools.Command("test", slices.Concat([]string{"-c", "-vet=off", "-json=false", "-o", e.binary()}, parallelism, r.flags(), r.target())...)
	cmd.Env = slices.Concat(overlay.CompilerEnvironment(), tools.Env, []string{"GOTMPDIR=" + work})
	_, err := r.output(ctx, cmd)
	return err
}

// verify compares the build information of a binary with that of this one.
func (r recipe) verify(ctx context.Context, binary string) error {
	text, err := r.output(ctx, exec.Command("go", "version", "-m", "-json", binary))
	if err != nil {
		return err
	}
	var info debug.BuildInfo
	if err := json.Unmarshal(text, &info); err != nil {
		return fmt.Errorf("reading the build information of %s: %w", binary, err)
	}
	return r.compare(&info)
}

// wasEditedSince reports whether a Go file, an embedded file or a go.mod of the binary may have changed since an instant.
func (r recipe) wasEditedSince(instant time.Time) bool {
	const format = `{{if not .Standard}}{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}` +
		`{{range .CgoFiles}}{{$.Dir}}/{{println .}}{{end}}` +
		`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}` +
		`{{with .Module}}{{.GoMod}}{{end}}{{end}}`
	flags := cmdline.Words(r.typed.GoFlags("mod", "modfile"))
	args := slices.Concat([]string{"list", "-json=false", "-deps", "-test", "-f", format, "-tags=" + setting(r.info, "-tags")}, flags, r.target())
	list := exec.Command("go", args...)
	list.Env = overlay.CompilerEnvironment()
	files, err := r.output(context.Background(), list)
	return err != nil || slices.ContainsFunc(strings.Split(string(files), "\n"), func(file string) bool {
		info, err := os.Stat(file) // the generated main package has no such file
		return err == nil && info.ModTime().After(instant)
	})
}

// output runs a go command in the folder of the first one.
func (r recipe) output(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Env = r.dir, append(cmd.Environ(), "PWD="+r.dir)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &stdout, &stderr, time.Second
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { cmd.Process.Kill() })
	defer stop()
	if err := cmd.Wait(); err != nil {
		return nil, cmp.Or(context.Cause(ctx), fmt.Errorf("the second build has failed: %w\n%s", err, bytes.TrimSpace(stderr.Bytes())))
	}
	return stdout.Bytes(), nil
}
