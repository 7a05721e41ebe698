package output

// How a file is written whole or not at all: its text goes to a draft in the same folder, which then takes the file's name.

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A File is a text, and the name that it is to have.
type File struct {
	Name string
	Text []byte
}

// Write creates or replaces files, and creates their folders. A failed write or a kill never leaves a part of a file. Write
// replaces none before it has drafts of all, so that a full disk does not leave a report that is half new and half old.
// The exception is a file whose folder allows no draft, which is overwritten in place.
func Write(files ...File) error {
	var drafts []*draft
	for _, f := range files {
		d, err := newDraft(f)
		if err != nil {
			return err
		}
		defer d.discard()
		drafts = append(drafts, d)
	}
	for _, d := range drafts {
		if err := d.replace(); err != nil {
			return err
		}
	}
	return nil
}

// WriteFile is Write for one file.
func WriteFile(name string, text []byte) error { return Write(File{name, text}) }

// WriteNew writes a text to the first free one of the files name(1), name(2) and so on, unless one of them has it already.
// Several processes may do so at once.
func WriteNew(name func(n int) string, text []byte) (file string, isNew bool, err error) {
	for n := 1; ; n++ {
		file = name(n)
		old, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			if err = createOnly(File{file, text}); !errors.Is(err, fs.ErrExist) {
				return file, err == nil, err
			}
			old, err = os.ReadFile(file) // another process was faster
		}
		if err != nil || bytes.Equal(old, text) {
			return file, false, err
		}
	}
}

// createOnly writes a file, or fails with fs.ErrExist.
func createOnly(f File) error {
	d, err := newDraft(f)
	if err != nil {
		return err
	}
	defer d.discard()
	err = os.Link(d.path, d.target)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return f.failed(err)
	}
	return d.replace() // some shared volumes have no hard links
}

// A draft is a file that is written, but does not have its name yet.
type draft struct {
	File
	target string // Name without symbolic links, because a rename would replace the link
	path   string // "" if the file gets the text directly: a pipe, a device, or a file in a folder that is read-only
}

func newDraft(f File) (*draft, error) {
	old, err := os.Stat(f.Name)
	exists := err == nil
	if exists && !old.Mode().IsRegular() {
		return &draft{File: f}, nil
	}
	if exists && old.Mode()&0o222 == 0 { // a rename would ignore that the file is read-only
		return nil, f.failed(fs.ErrPermission)
	}
	d := &draft{File: f, target: Target(f.Name)}
	folder := filepath.Dir(d.target)
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, err
	}
	d.path = filepath.Join(folder, ".driftlock-"+rand.Text())
	mode := fs.FileMode(0o666)
	if exists {
		mode = old.Mode().Perm()
	}
	err = os.WriteFile(d.path, f.Text, mode)
	if exists && errors.Is(err, fs.ErrPermission) {
		return &draft{File: f}, nil
	}
	if err != nil {
		d.discard()
		return nil, f.failed(err)
	}
	if exists {
		_ = os.Chmod(d.path, mode) // the umask has removed bits; some shared volumes have no modes
	}
	return d, nil
}

func (d *draft) replace() error {
	if d.path == "" {
		return os.WriteFile(d.Name, d.Text, 0o666)
	}
	return d.failed(os.Rename(d.path, d.target))
}

func (d *draft) discard() { _ = os.Remove(d.path) } // after a rename it is gone already

// failed returns an error that names the file instead of its draft, or nil if err is nil.
func (f File) failed(err error) error {
	if err == nil {
		return nil
	}
	if cause := errors.Unwrap(err); cause != nil {
		err = cause
	}
	return &fs.PathError{Op: "write", Path: f.Name, Err: err}
}

// Target returns the file to which a name leads through symbolic links. That file need not exist yet.
func Target(name string) string {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		return target
	}
	link, err := os.Readlink(name)
	switch {
	case err != nil:
		return name
	case filepath.IsAbs(link):
		return link
	}
	return filepath.Join(Target(filepath.Dir(name)), link)
}
