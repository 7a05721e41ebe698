//go:build go1.28

package main

import (
	"go/token"
	"go/types"
	"go/types/exportdata"
)

// exportDataIsPrivate is true if go/importer cannot read what the compiler writes.
const exportDataIsPrivate = true

// encode returns the types of a package in the public format that go/importer reads.
func encode(p *types.Package) ([]byte, error) {
	noPositions := token.NewFileSet()
	return exportdata.Encode(noPositions, p, exportdata.EncodeOptions{})
}
