//go:build !go1.28

package main

import (
	"errors"
	"go/types"
)

// exportDataIsPrivate is true if go/importer cannot read what the compiler writes.
const exportDataIsPrivate = false

func encode(*types.Package) ([]byte, error) { return nil, errors.ErrUnsupported }
