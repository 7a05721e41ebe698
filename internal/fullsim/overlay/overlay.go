// Package overlay writes the build overlay that gives the Go runtime its machines. It reads the Go
// installation, and changes nothing in it.
//
// The files edits*.go list the changes to the standard library. The folder added has the code that they call: a
// file PACKAGE_TOPIC.go.txt becomes part of that package, in whose path a dash stands for a slash.
// The folder prepare has the wrapper of the compiler, which lists the variables of each package.
// docs/dev/design.md has the whole picture.
package overlay

import (
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"driftlock/internal/textio/output"
)

//go:embed added/*_*.go.txt
var added embed.FS

//go:embed added/hooks.go.txt
var hooks string

// sources has the text of files by their path under GOROOT/src.
type sources map[string]string

// generate returns the edited and added files. Condition returns what $on stands for in the nth edit.
func generate(goroot, version string, condition func(n int) string) (sources, error) {
	files := sources{}
	var misfits []error
	n := 0
	for _, p := range purposes(version) {
		for _, e := range p.edits {
			e.with = strings.ReplaceAll(e.with, "$on", condition(n))
			if err := files.apply(goroot, e); err != nil {
				misfits = append(misfits, fmt.Errorf("%w\n\tThe edit is needed for this: %s", err, p.reason))
			}
			n++
		}
	}
	if len(misfits) > 0 {
		return nil, errors.Join(misfits...)
	}
	entries, err := added.ReadDir("added")
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		text, err := added.ReadFile("added/" + entry.Name())
		if err != nil {
			return nil, err
		}
		dir, name, _ := strings.Cut(strings.TrimSuffix(entry.Name(), ".txt"), "_")
		files[strings.ReplaceAll(dir, "-", "/")+"/machine_"+name] = string(text)
	}
	return files, nil
}

// apply makes an edit, and declares the hooks in its package.
func (files sources) apply(goroot string, e edit) error {
	text, ok := files[e.file]
	if !ok {
		original, err := os.ReadFile(filepath.Join(goroot, "src", e.file))
		if err != nil {
			return err
		}
		text = string(original)
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(e.at), `\.\.\.`, `.*?`)
	found := regexp.MustCompile(pattern).FindAllStringIndex(text, -1)
	if len(found) != 1 {
		return fmt.Errorf("%s has %q %d times, not once", e.file, e.at, len(found))
	}
	from, to := found[0][0], found[0][1]
	files[e.file] = text[:from] + strings.ReplaceAll(e.with, "@", text[from:to]) + text[to:]
	if dir := path.Dir(e.file); dir != "runtime" {
		name := path.Base(strings.TrimSuffix(dir, "/v2"))
		files[dir+"/machine_hooks.go"] = strings.Replace(hooks, "PACKAGE", name, 1)
	}
	return nil
}

// write stores the files in a folder of cache that is named after their content, and returns the file
// for the flag -overlay.
func (files sources) write(cache, goroot string) (string, error) {
	hash := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(hash, "%s\x00%s\x00%s\x00", goroot, name, files[name])
	}
	dir := filepath.Join(cache, fmt.Sprintf("overlay-%.8x", hash.Sum(nil)))
	replace := map[string]string{}
	for name, text := range files {
		stored := filepath.Join(dir, strings.ReplaceAll(name, "/", "_")+".txt")
		if err := ensureFile(stored, text); err != nil {
			return "", err
		}
		replace[filepath.Join(goroot, "src", name)] = stored
	}
	index, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, ensureFile(file, string(index))
}

// ensureFile makes a file hold text. A build that runs meanwhile never sees a part of it.
func ensureFile(file, text string) error {
	if old, err := os.ReadFile(file); err == nil && string(old) == text {
		return nil
	}
	return output.WriteFile(file, []byte(text))
}
