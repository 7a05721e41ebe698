//go:build !linux

package postgres

import (
	"time"

	"driftlock/internal/model/rules"
	"driftlock/sim/world"
)

// A Server exists only on Linux.
type Server struct{ rules.Store }

// Start says that it needs Linux.
func Start(func(dsn string) error) (*Server, error) { return nil, Available() }

func (*Server) Stop()                                       {}
func (*Server) Serve(*world.Process)                        {}
func (*Server) Query(time.Time, string) ([][]string, error) { return nil, Available() }
