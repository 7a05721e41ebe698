// Package scenarios has the catalogue under the import path that it had in earlier releases.
package scenarios

import "driftlock/internal/catalog"

// Files are the scenario files of the catalogue.
var Files = catalog.Files
