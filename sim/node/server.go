package node

import "driftlock/internal/lock/store"

// A Server is a lock server: its keys, and the machine whose wall clock expires them.
type Server struct {
	*Store
	Machine
}

// Execute executes a request at a true time. It returns the server's wall clock, and when the key expires.
func (s *Server) Execute(now int64, req *store.Request, reply *store.Reply) (wall, expires int64) {
	wall = s.Wall.At(now)
	return wall, s.Do(now, wall, req, reply)
}

// Restart removes the keys that the server had not saved when it crashed. It had saved all writes until savedAt.
func (s *Server) Restart(now, savedAt int64, p Persistence) {
	switch p {
	case EverySecond, Snapshot:
		s.Rollback(savedAt)
	case Always:
	default:
		s.Flush(now)
	}
}
