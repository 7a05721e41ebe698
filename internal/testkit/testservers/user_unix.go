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

// unprivileged makes cmd run in the server's folder. If this process is root, cmd runs as nobody
// and the folder belongs to that user. Database servers refuse to run as root, and their own
// accounts own the machine's real data.
func (s *Server) unprivileged(cmd *exec.Cmd) error {
	cmd.Dir = s.dir
	if os.Getuid() != 0 {
		return nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		return fmt.Errorf("%w: it cannot run as root, and %w", ErrMissing, err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	return os.Chown(s.dir, uid, gid)
}

// emptyAsOwner lets the user to whom unprivileged has given the server's folder empty it.
func (s *Server) emptyAsOwner() {
	info, err := os.Lstat(s.dir)
	if err != nil {
		return
	}
	if owner := info.Sys().(*syscall.Stat_t); int(owner.Uid) != os.Getuid() {
		cmd := exec.Command("rm", "-rf", s.dir)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}
		cmd.Run() // the caller removes what is left
	}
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
