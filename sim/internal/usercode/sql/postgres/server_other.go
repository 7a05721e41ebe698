//go:build !linux

package postgres

import "driftlock/sim/internal/usercode/sql/sqlhost"

// Start says that it needs Linux.
func Start(func(dsn string) error) (sqlhost.Store, error) { return nil, Available() }
