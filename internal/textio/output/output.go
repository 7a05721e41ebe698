// Package output writes Driftlock's files, each whole or not at all. It also decides which files Driftlock may replace: only its
// own earlier output of the same kind, from any release. Every command that writes to a name of the user's choice asks here.
package output

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// A Kind is a kind of file that Driftlock writes.
type Kind struct {
	Name string                 // for errors, such as "the page of a run"
	Is   func(file string) bool // whether a regular file is one; false if it cannot be read
}

// Check returns an error if writing to file would lose anything but earlier output of this kind.
// An empty file, a pipe and a device have nothing to lose.
func (k Kind) Check(file string) error {
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.IsDir():
		return fmt.Errorf("%s is a folder: choose another name", file)
	case info.Mode().IsRegular() && info.Size() > 0 && !k.Is(file):
		return fmt.Errorf("%s would be replaced, and is not %s: choose another name, or move it away", file, k.Name)
	}
	return nil
}

// Write writes a file if Check allows it, and creates its folder if it has to.
func (k Kind) Write(file string, text []byte) error {
	if err := k.Check(file); err != nil {
		return err
	}
	return WriteFile(file, text)
}

// Head returns the first bytes of a regular file, or none if it cannot be read.
func Head(file string) []byte {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil // reading would take the bytes out of a pipe
	}
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 1<<18))
	return head
}
