package main

// From Go 1.28 on, only the compiler may read its export data. So the wrapper type-checks the declarations of every
// package itself, as vet does, and appends the result to the package's archive. The go command caches the archive, and
// gives its path to the compilations of the importers, where the wrapper reads the types back.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// An archive has the format "ar": a signature, and then members. Each member has a header, and data that is padded
// to an even length.
const (
	archiveSignature = "!<arch>\n"
	headerSize       = 60
	headerFormat     = "%-16s%-12d%-6d%-6d%-8o%-10d`\n" // name, time, owner, group, mode, size
)

// typesMember is a name that the linker skips: it is shorter than 16 bytes, and not that of an object file.
const typesMember = "driftlock.types"

// saveTypes appends the types of a package to the archive that the compiler has just written. A package that it cannot
// check does not fail the build. Its importers then find no types, and report that their variables stay shared.
func saveTypes(args []string) error {
	p := newPackage(args)
	if !exportDataIsPrivate || p.path == "main" {
		return nil
	}
	data, err := p.encodeTypes(args)
	if err != nil {
		return nil
	}
	return appendTypes(p.archive, data)
}

func (p *pkg) encodeTypes(args []string) ([]byte, error) {
	if err := p.parseAll(args); err != nil {
		return nil, err
	}
	if err := p.check(nil); err != nil {
		return nil, err
	}
	return encode(p.checked)
}

func appendTypes(archive string, data []byte) error {
	f, err := os.OpenFile(archive, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	padding := make([]byte, len(data)%2)
	_, err = fmt.Fprintf(f, headerFormat+"%s%s", typesMember, 0, 0, 0, 0o644, len(data), data, padding)
	return errors.Join(err, f.Close())
}

// openTypes returns the part of an archive that go/importer can read.
func openTypes(archive string) (io.ReadCloser, error) {
	f, err := os.Open(archive)
	if err != nil || !exportDataIsPrivate {
		return f, err
	}
	defer f.Close()
	offset := int64(len(archiveSignature))
	for {
		name, size, err := readHeader(f, offset)
		if err != nil {
			return nil, errors.New("the wrapper of the compiler has found no types for it")
		}
		offset += headerSize
		if name == typesMember {
			data := make([]byte, size)
			_, err := f.ReadAt(data, offset)
			return io.NopCloser(bytes.NewReader(data)), err
		}
		offset += size + size%2
	}
}

// readHeader returns the name and size of the member that begins at an offset.
func readHeader(archive io.ReaderAt, offset int64) (name string, size int64, err error) {
	var header [headerSize]byte
	if _, err := archive.ReadAt(header[:], offset); err != nil {
		return "", 0, err
	}
	name = strings.TrimSpace(string(header[:16]))
	digits := strings.TrimSpace(string(header[48:58]))
	unsigned, err := strconv.ParseUint(digits, 10, 31)
	return name, int64(unsigned), err
}
