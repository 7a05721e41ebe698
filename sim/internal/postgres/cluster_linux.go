package postgres

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

var (
	//go:embed preload/hooks.c
	hooksSource string
	//go:embed preload/reset.c
	resetSource string
	//go:embed preload/keeper.sh
	keeperScript string
)

// A cluster is the processes of a server, and its folder.
type cluster struct {
	folder
	leash      io.WriteCloser // the keeper's standard input
	keeperGone chan struct{}
	memory     *memory
	gate       int // listens for new backends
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
		"max_logical_replication_workers=0", "log_startup_progress_interval=0",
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
func (c *cluster) start(in installation) (err error) {
	c.gate = -1
	if err := c.create(); err != nil {
		return err
	}
	if err := c.compile(in, hooksSource, "hooks.so"); err != nil {
		return err
	}
	if c.memory, err = mapMemory(c.path("memory")); err != nil {
		return err
	}
	if c.gate, err = unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	if err := errors.Join(unix.Bind(c.gate, &unix.SockaddrUnix{Name: c.path("gate")}), unix.Listen(c.gate, 1)); err != nil {
		return err
	}
	if err := errors.Join(c.share("memory", 0o660), c.share("gate", 0o660)); err != nil {
		return err
	}
	if err := c.startKeeper(in); err != nil {
		return err
	}
	if err := c.compile(in, resetSource, "reset.so"); err != nil {
		return err
	}
	return c.awaitServer()
}

// compile makes a library for the server.
func (c *cluster) compile(in installation, source, name string) error {
	cmd := exec.Command(in.compiler, "-O1", "-shared", "-fPIC", "-x", "c", "-o", c.path(name), "-", "-ldl")
	cmd.Stdin, cmd.Env = strings.NewReader(source), append(os.Environ(), "TMPDIR="+c.root)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the C compiler has failed (%w); it needs the headers of the C library, as in Debian's libc6-dev:\n%s", err, out)
	}
	return c.share(name, 0o750)
}

func (c *cluster) startKeeper(in installation) error {
	log, err := os.OpenFile(c.path("log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	keeper := shell(c.account, keeperScript, append([]string{in.bin, c.path(serverHome)}, settings(in.version)...)...)
	keeper.Stdout, keeper.Stderr, keeper.ExtraFiles = log, log, []*os.File{c.inUse}
	if c.leash, err = keeper.StdinPipe(); err != nil {
		return err
	}
	if err := keeper.Start(); err != nil {
		return fmt.Errorf("the server cannot be started%s: %w", c.asWhom(), err)
	}
	c.keeperGone = make(chan struct{})
	go func() {
		keeper.Wait() // its status is that of any command
		close(c.keeperGone)
	}()
	return nil
}

func (c *cluster) asWhom() string {
	if c.account == nil {
		return ""
	}
	return fmt.Sprintf(" (for root it runs with the user ID %d, which must be able to read its programs)", c.account.Uid)
}

func (c *cluster) awaitServer() error {
	isReady := func() bool {
		state, _ := os.ReadFile(c.path(serverHome, "data/postmaster.pid")) // then it is not
		return strings.Contains(string(state), "\nready")
	}
	for deadline := time.Now().Add(2 * time.Minute); !isReady() && !c.hasEnded() && time.Now().Before(deadline); {
		select {
		case <-c.keeperGone:
			deadline = time.Time{}
		case <-time.After(5 * time.Millisecond):
		}
	}
	switch {
	case c.memory.loaded == 0:
		return c.withLog(fmt.Errorf("the server has not loaded %s: it must be linked dynamically, "+
			"and TMPDIR must allow programs%s", c.path("hooks.so"), c.asWhom()))
	case !isReady():
		return c.withLog(errors.New("the server did not start"))
	}
	return nil
}

func (c *cluster) hasEnded() bool {
	_, err := os.Lstat(c.path(serverHome, "ended"))
	return err == nil
}

// socket returns the path of the server's.
func (c *cluster) socket() string { return c.path(serverHome, socketName) }

// withLog adds the end of the server's log to an error, and says if the disk is nearly full.
func (c *cluster) withLog(err error) error {
	const shown, megabyte, needed = 12, 1 << 20, 100
	var disk unix.Statfs_t
	if unix.Statfs(c.root, &disk) == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < needed*megabyte {
		err = fmt.Errorf("%w\nThe disk of %s has %d MB free, and a server needs about %d: make room, or set TMPDIR",
			err, filepath.Dir(c.root), disk.Bavail*uint64(disk.Bsize)/megabyte, needed)
	}
	log, _ := os.ReadFile(c.path("log")) // then there is none to show
	lines := strings.Split(strings.TrimSpace(string(log)), "\n")
	return fmt.Errorf("%w\nThe end of its log:\n\t%s", err, strings.Join(lines[max(0, len(lines)-shown):], "\n\t"))
}

// stop returns when the server and its folder are gone.
func (c *cluster) stop() {
	if c.keeperGone != nil {
		c.leash.Close()
		<-c.keeperGone
	}
	c.remove()
}

// free is for a cluster that has stopped, and that no run uses.
func (c *cluster) free() {
	unix.Close(c.gate)
	c.memory.unmap()
}
