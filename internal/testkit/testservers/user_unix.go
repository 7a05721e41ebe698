//go:build unix

package testservers

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
)

// unprivileged makes cmd run in the server's folder. If this process is root, cmd runs as the
// given user and the folder belongs to that user, because database servers refuse to run as
// root.
func (s *Server) unprivileged(cmd *exec.Cmd, name string) error {
	cmd.Dir = s.dir
	if os.Getuid() != 0 {
		return nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return fmt.Errorf("%w: it cannot run as root, and %w", ErrMissing, err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	return os.Chown(s.dir, uid, gid)
}

// killSignal returns the signal that ends a server at once. After a SIGKILL, PostgreSQL's child
// processes go on for a while. After a SIGQUIT they end too, and the next start still recovers
// as after a crash.
func killSignal(k Kind) os.Signal {
	if k == Postgres {
		return syscall.SIGQUIT
	}
	return os.Kill
}
