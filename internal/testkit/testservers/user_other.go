//go:build !unix

package testservers

import (
	"os"
	"os/exec"
)

func (s *Server) unprivileged(cmd *exec.Cmd) error {
	cmd.Dir = s.dir
	return nil
}

func (*Server) emptyAsOwner() {}

func killSignal(Kind) os.Signal { return os.Kill }
