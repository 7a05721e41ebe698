//go:build !linux

package postgres

import (
	"driftlock/internal/model/rules"
	"driftlock/sim/internal/supervision"
	"driftlock/sim/world"
)

// A Server exists only on Linux.
type Server struct{ rules.Store }

// Start says that it needs Linux.
func Start(func(dsn string) error) (*Server, error) { return nil, Available() }

func (*Server) Stop()                                                    {}
func (*Server) Serve(*world.Process)                                     {}
func (*Server) Query(supervision.StoreState, string) ([][]string, error) { return nil, Available() }
