package sqlhost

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

	"driftlock/sim/internal/base/arith"
)

var (
	//go:embed preload/turns.h
	turnsSource string
	//go:embed preload/keeper.sh
	keeperScript string
)

// A Program says how to start a server.
type Program struct {
	Name     string // of the package through which tests use it
	Compiler string
	Hooks    string // the source of its preloaded library, which follows preload/turns.h

	Script    string // its part of preload/keeper.sh
	Arguments []string
	Socket    string // the name of the one on which it listens, in its home

	IsReady func() bool // it accepts connections
}

// A Process is a running server, and its folder.
type Process struct {
	Folder
	Memory *Memory

	compiler, socket string
	leash            io.WriteCloser // the keeper's standard input
	keeperGone       chan struct{}
	gate             int // listens for new backends
	startupLog       int // the length of the log when the server was ready
}

// start starts a server. After an error too, it must be stopped.
func (p *Process) start(program Program) (err error) {
	p.gate, p.compiler, p.socket = -1, program.Compiler, program.Socket
	if err := p.Create(program.Name); err != nil {
		return err
	}
	if err := p.Compile(turnsSource+program.Hooks, "hooks.so"); err != nil {
		return err
	}
	if p.Memory, err = mapMemory(p.Path("memory")); err != nil {
		return err
	}
	if p.gate, err = unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	if err := errors.Join(unix.Bind(p.gate, &unix.SockaddrUnix{Name: p.Path("gate")}), unix.Listen(p.gate, 1)); err != nil {
		return err
	}
	if err := errors.Join(p.share("memory", 0o660), p.share("gate", 0o660)); err != nil {
		return err
	}
	if err := p.startKeeper(program); err != nil {
		return err
	}
	return p.awaitServer(program.IsReady)
}

// Compile makes a library for the server.
func (p *Process) Compile(source, name string) error {
	cmd := exec.Command(p.compiler, "-O1", "-shared", "-fPIC", "-ftls-model=initial-exec",
		"-x", "c", "-o", p.Path(name), "-", "-ldl")
	cmd.Stdin, cmd.Env = strings.NewReader(source), append(os.Environ(), "TMPDIR="+p.root)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the C compiler has failed (%w); it needs the headers of the C library, as in Debian's libc6-dev:\n%s", err, out)
	}
	return p.share(name, 0o750)
}

func (p *Process) startKeeper(program Program) error {
	log, err := os.OpenFile(p.Path("log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	keeper := shell(p.account, program.Script+keeperScript, append([]string{p.Home()}, program.Arguments...)...)
	keeper.Stdout, keeper.Stderr, keeper.ExtraFiles = log, log, []*os.File{p.inUse}
	if p.leash, err = keeper.StdinPipe(); err != nil {
		return err
	}
	if err := keeper.Start(); err != nil {
		return fmt.Errorf("the server cannot be started%s: %w", p.asWhom(), err)
	}
	p.keeperGone = make(chan struct{})
	go func() {
		keeper.Wait() // its status is that of any command
		close(p.keeperGone)
	}()
	return nil
}

func (p *Process) asWhom() string {
	if p.account == nil {
		return ""
	}
	return fmt.Sprintf(" (for root it runs with the user ID %d, which must be able to read its programs)", p.account.Uid)
}

func (p *Process) awaitServer(isReady func() bool) error {
	for deadline := time.Now().Add(2 * time.Minute); !isReady() && !p.hasEnded() && time.Now().Before(deadline); {
		select {
		case <-p.keeperGone:
			deadline = time.Time{}
		case <-time.After(5 * time.Millisecond):
		}
	}
	switch {
	case p.Memory.loaded == 0:
		return p.withLog(fmt.Errorf("the server has not loaded %s: it must be linked dynamically, "+
			"and TMPDIR must allow programs%s", p.Path("hooks.so"), p.asWhom()))
	case !isReady():
		return p.withLog(errors.New("the server did not start"))
	}
	return nil
}

func (p *Process) hasEnded() bool {
	_, err := os.Lstat(p.Home("ended"))
	return err == nil
}

// Home returns the path of a file in the folder to which the server writes.
func (p *Process) Home(names ...string) string { return p.Path(serverHome, filepath.Join(names...)) }

// Socket returns the path of the server's.
func (p *Process) Socket() string { return p.Home(p.socket) }

// Migrate calls a migration with the path of a socket, which is gone afterwards. It has a clock that stands still and seeded
// randomness, so the rows that it inserts are the same in each process. Connections remain of that kind until Next is set.
func (p *Process) Migrate(migrate func(socket string) error) error {
	link := p.Path(p.socket)
	if err := os.Symlink(p.Socket(), link); err != nil {
		return err
	}
	p.Memory.Clocks, p.Memory.Next = StartedAt(arith.UsualDate), Migration
	p.startupLog = len(p.log())
	if err := migrate(link); err != nil {
		return fmt.Errorf("the migration has failed: %w", err)
	}
	return os.Remove(link) // its pool may still try to connect
}

// Kill ends the server, so that whatever waits for it returns. Any goroutine may call it.
func (p *Process) Kill() { p.leash.Close() }

// withLog adds to an error what the server has last logged since it was ready, and says if the disk is nearly full.
func (p *Process) withLog(err error) error {
	const shown, megabyte, needed = 12, 1 << 20, 100
	var disk unix.Statfs_t
	if unix.Statfs(p.root, &disk) == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < needed*megabyte {
		err = fmt.Errorf("%w\nThe disk of %s has %d MB free, and a server needs about %d: make room, or set TMPDIR",
			err, filepath.Dir(p.root), disk.Bavail*uint64(disk.Bsize)/megabyte, needed)
	}
	log := p.log()
	news := strings.TrimSpace(log[min(p.startupLog, len(log)):])
	if news == "" {
		return err
	}
	lines := strings.Split(news, "\n")
	return fmt.Errorf("%w\nThe end of its log:\n\t%s", err, strings.Join(lines[max(0, len(lines)-shown):], "\n\t"))
}

// log returns the server's, or "" if there is none.
func (p *Process) log() string {
	log, _ := os.ReadFile(p.Path("log"))
	return string(log)
}

// stop returns when the server and its folder are gone.
func (p *Process) stop() {
	if p.keeperGone != nil {
		p.Kill()
		<-p.keeperGone
	}
	p.Remove()
}

// free is for a server that has stopped, and that no run uses.
func (p *Process) free() {
	unix.Close(p.gate)
	p.Memory.unmap()
}
