// Package catalog has the scenario files of named failures, each with the verdict that it must have.
package catalog

import "embed"

// Files are the scenario files of the folder.
//
//go:embed *.json
var Files embed.FS
