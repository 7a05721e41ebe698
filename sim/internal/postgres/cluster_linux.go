package postgres

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

var (
	//go:embed preload/hooks.c
	hooksSource string
	//go:embed preload/keeper.sh
	keeperScript string
)

// A cluster is the processes of a server, and its folder.
type cluster struct {
	folder string
	keeper *exec.Cmd
	leash  io.WriteCloser // the keeper's standard input
	memory *memory
	gate   int    // listens for new backends
	socket string // of the server
}

// settings are the server's. It does nothing by itself, because that would not repeat.
func settings(version int) (arguments []string) {
	all := []string{
		"listen_addresses=", fmt.Sprint("port=", port), fmt.Sprint("max_connections=", slots+8), "restart_after_crash=off",
		"fsync=off", "full_page_writes=off", "wal_level=minimal", "max_wal_senders=0", "max_wal_size=1GB",
		"shared_buffers=32MB", "dynamic_shared_memory_type=mmap", "update_process_title=off", "jit=off",
		"timezone=UTC", "log_checkpoints=off", "max_prepared_transactions=0",
		"autovacuum=off", "checkpoint_timeout=1d", "bgwriter_lru_maxpages=0", "synchronize_seqscans=off",
		"max_parallel_workers=0", "max_parallel_workers_per_gather=0", "max_parallel_maintenance_workers=0",
		"max_logical_replication_workers=0",
	}
	if version >= 18 {
		all = append(all, "io_method=sync")
	}
	for _, setting := range all {
		arguments = append(arguments, "-c", setting)
	}
	return arguments
}

// start starts a server. After an error too, the cluster must be stopped.
func (c *cluster) start(in installation) error {
	c.gate = -1
	if err := c.startKeeper(in); err != nil {
		return err
	}
	compile := exec.Command(in.compiler, "-O1", "-shared", "-fPIC", "-x", "c", "-o", c.path("hooks.so"), "-", "-ldl")
	compile.Stdin, compile.Env = strings.NewReader(hooksSource), append(os.Environ(), "TMPDIR="+c.folder)
	if out, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("the C compiler has failed (%w); it needs the headers of the C library, as in Debian's libc6-dev:\n%s", err, out)
	}
	var err error
	if c.memory, err = mapMemory(c.path("memory")); err != nil {
		return err
	}
	if c.gate, err = unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	err = errors.Join(unix.Bind(c.gate, &unix.SockaddrUnix{Name: c.path("gate")}), unix.Listen(c.gate, 1))
	for _, name := range []string{"hooks.so", "memory", "gate"} {
		err = errors.Join(err, os.Chmod(c.path(name), 0o777)) // the folder is private, and may belong to another user
	}
	if err != nil {
		return err
	}
	if _, err := io.WriteString(c.leash, "start\n"); err != nil {
		return err
	}
	return c.awaitServer()
}

func (c *cluster) startKeeper(in installation) (err error) {
	const longestTemp = 70 // the path of a socket has at most 107 bytes
	temp := os.TempDir()
	if len(temp) > longestTemp || !filepath.IsAbs(temp) || strings.ContainsAny(temp, " :,") { // as LD_PRELOAD and -k split
		temp = "/tmp"
	}
	keeper := exec.Command("/bin/sh", append([]string{"-c", keeperScript, "simpg", in.bin, temp}, settings(in.version)...)...)
	keeper.Dir, keeper.Env = "/", []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH"), "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH")}
	keeper.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: unprivileged()} // it outlives a kill of our group
	var problem strings.Builder
	keeper.Stderr = &problem
	out, err := keeper.StdoutPipe()
	if err != nil {
		return err
	}
	if c.leash, err = keeper.StdinPipe(); err != nil {
		return err
	}
	if err := keeper.Start(); err != nil {
		return err
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return fmt.Errorf("there is no folder for the server (%w): %s", keeper.Wait(), &problem)
	}
	c.keeper, c.folder = keeper, strings.TrimSuffix(line, "\n")
	c.socket = c.path(publicSocket)
	return nil
}

// unprivileged returns the user as whom the server runs if this process is root, which PostgreSQL refuses to be.
func unprivileged() *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	const nobody = 65534
	uid, gid := nobody, nobody
	if u, err := user.Lookup("postgres"); err == nil {
		uid, _ = strconv.Atoi(u.Uid) // they are numbers on Linux
		gid, _ = strconv.Atoi(u.Gid)
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func (c *cluster) awaitServer() error {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline) && !c.hasEnded(); time.Sleep(5 * time.Millisecond) {
		if state, _ := os.ReadFile(c.path("data/postmaster.pid")); !strings.Contains(string(state), "\nready") {
			continue
		}
		if c.memory.loaded == 0 {
			return c.withLog(fmt.Errorf("the server has not loaded %s: it must be linked dynamically, "+
				"and TMPDIR must allow programs", c.path("hooks.so")))
		}
		return nil
	}
	if os.Geteuid() == 0 {
		return c.withLog(errors.New("the server did not start; for root it runs as the user postgres or nobody, who must be able to read its programs"))
	}
	return c.withLog(errors.New("the server did not start"))
}

func (c *cluster) hasEnded() bool {
	_, err := os.Stat(c.path("ended"))
	return err == nil
}

// hide keeps out the connections that a migration's pool may still make.
func (c *cluster) hide() error {
	c.socket = c.path("socket")
	return os.Rename(c.path(publicSocket), c.socket)
}

// withLog adds the end of the server's log to an error.
func (c *cluster) withLog(err error) error {
	const shown = 12
	log, _ := os.ReadFile(c.path("log")) // then there is none to show
	lines := strings.Split(strings.TrimSpace(string(log)), "\n")
	return fmt.Errorf("%w\nThe end of its log:\n\t%s", err, strings.Join(lines[max(0, len(lines)-shown):], "\n\t"))
}

func (c *cluster) path(name string) string { return filepath.Join(c.folder, name) }

// stop returns when the server and its folder are gone.
func (c *cluster) stop() {
	if c.keeper != nil {
		c.leash.Close()
		c.keeper.Wait() // its status is that of any command
	}
}

// free is for a cluster that has stopped, and that no run uses.
func (c *cluster) free() {
	unix.Close(c.gate)
	c.memory.unmap()
}
