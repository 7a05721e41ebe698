package sqlhost

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// A Folder holds the files of one server. Only this process writes to it, and only the server's account writes to its
// subfolder serverHome. So root never follows a link that another user has made.
//
// It is locked while its test or its janitor lives. One that is not locked was left by a test that was killed.
type Folder struct {
	name    string // of the package through which tests use the server
	root    string
	account *syscall.Credential // of the server, or nil if that is ours
	lock    *os.File
	janitor *exec.Cmd
	inUse   *os.File // the janitor waits until each process that has this pipe has closed it
}

const (
	folderPrefix = "driftlock-"
	serverHome   = "db"

	// janitorScript removes its working folder when its standard input ends, unless the server has left files in its home.
	janitorScript = `trap '' HUP INT PIPE TERM; read -r _; rmdir ` + serverHome + `; rm -f ./* ./.[!.]* && rmdir "$PWD"`
)

var folderName = regexp.MustCompile(`^` + folderPrefix + `sim(pg|mysql)-\d+$`)

// Name implements [Store].
func (f *Folder) Name() string { return f.name }

// Path returns that of a file in the folder.
func (f *Folder) Path(names ...string) string { return filepath.Join(f.root, filepath.Join(names...)) }

// Create makes the folder for the package with a name. After an error too, it must be removed.
func (f *Folder) Create(name string) (err error) {
	f.name = name
	if f.account, err = serverAccount(); err != nil {
		return err
	}
	var problems error
	for _, temp := range []string{os.TempDir(), "/tmp", "/var/tmp"} {
		if err = f.createIn(temp); err == nil {
			return f.furnish()
		}
		problems = errors.Join(problems, err)
	}
	return fmt.Errorf("there is no place for the server's folder, so set TMPDIR to one:\n%w", problems)
}

func (f *Folder) createIn(temp string) error {
	temp, err := checkTemp(temp)
	if err != nil {
		return err
	}
	entries, _ := os.ReadDir(temp) // then none is known
	for _, entry := range entries {
		if folderName.MatchString(entry.Name()) {
			removeIfAbandoned(filepath.Join(temp, entry.Name()))
		}
	}
	for {
		root, err := os.MkdirTemp(temp, folderPrefix+f.name+"-")
		if err != nil {
			return err
		}
		lock, err := lockFolder(root)
		if errors.Is(err, errTaken) { // by another test, for abandoned
			continue
		}
		f.root, f.lock = root, lock // on a file system without locks, no test takes it for abandoned
		return nil
	}
}

// furnish starts the janitor, and gives the server its home.
func (f *Folder) furnish() error {
	unused, inUse, err := os.Pipe()
	if err != nil {
		return err
	}
	defer unused.Close()
	f.inUse, f.janitor = inUse, janitorOf(f.root)
	f.janitor.Stdin, f.janitor.ExtraFiles = unused, []*os.File{f.lock}
	if err := f.janitor.Start(); err != nil {
		return err
	}
	if err := os.Mkdir(f.Path(serverHome), 0o700); err != nil || f.account == nil {
		return err
	}
	return errors.Join(os.Chown(f.Path(serverHome), int(f.account.Uid), int(f.account.Gid)), f.share(".", 0o710))
}

// share gives a file to the server's group, and sets its mode.
func (f *Folder) share(name string, mode fs.FileMode) error {
	if f.account == nil {
		return nil
	}
	return errors.Join(os.Chown(f.Path(name), -1, int(f.account.Gid)), os.Chmod(f.Path(name), mode))
}

// Remove is for a folder whose server has ended.
func (f *Folder) Remove() {
	if f.janitor != nil {
		f.inUse.Close()
		f.janitor.Wait() // what it has left is removed below
	}
	if f.root != "" {
		f.lock.Close()
		removeIfAbandoned(f.root)
	}
}

var errTaken = errors.New("the folder is locked or gone")

// lockFolder returns the file that holds the lock.
func lockFolder(root string) (*os.File, error) {
	lock, err := os.OpenFile(root, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errTaken
	} else if err != nil {
		return nil, err
	}
	err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) || err == nil && !isAt(lock, root) { // the last holder may have removed it
		err = errTaken
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return lock, nil
}

func isAt(file *os.File, path string) bool {
	opened, _ := file.Stat() // nil is the same as no file
	named, _ := os.Lstat(path)
	return os.SameFile(opened, named)
}

// removeIfAbandoned removes a folder of this user whose test and janitor are gone. What cannot be removed stays for the next test.
func removeIfAbandoned(root string) {
	lock, err := lockFolder(root)
	if err != nil {
		return
	}
	defer lock.Close()
	var stat unix.Stat_t
	if unix.Fstat(int(lock.Fd()), &stat) != nil || int(stat.Uid) != os.Geteuid() || stat.Mode&0o022 != 0 {
		return
	}
	if home := filepath.Join(root, serverHome); unix.Lstat(home, &stat) == nil {
		var owner *syscall.Credential
		if int(stat.Uid) != os.Geteuid() {
			owner = &syscall.Credential{Uid: stat.Uid, Gid: stat.Gid}
		}
		shell(owner, `rm -rf "$1"`, home).Run()
	}
	janitorOf(root).Run()
}

func janitorOf(root string) *exec.Cmd {
	cmd := shell(nil, janitorScript)
	cmd.Dir = root
	return cmd
}

// shell returns a command that outlives a kill of our process group.
func shell(as *syscall.Credential, script string, arguments ...string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", script, "driftlock"}, arguments...)...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true, Credential: as}
	cmd.Env = []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH"), "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH")}
	return cmd
}

// checkTemp returns the real path of a place for the folder, or what is wrong with it.
func checkTemp(temp string) (string, error) {
	const longest = 60 // the path of a socket has at most 107 bytes
	temp, err := filepath.EvalSymlinks(temp)
	if err != nil {
		return "", err
	}
	if len(temp) > longest || !filepath.IsAbs(temp) || strings.ContainsAny(temp, " :,'") { // as LD_PRELOAD and -k split
		return "", fmt.Errorf("%s is no absolute path of up to %d bytes without spaces, colons, commas and quotes", temp, longest)
	}
	if os.Geteuid() != 0 {
		return temp, nil
	}
	for dir := temp; ; dir = filepath.Dir(dir) {
		var stat unix.Stat_t
		switch err := unix.Lstat(dir, &stat); {
		case err != nil:
			return "", err
		case stat.Uid != 0 || stat.Mode&0o022 != 0 && stat.Mode&unix.S_ISVTX == 0:
			return "", fmt.Errorf("another user could replace root's files in %s: it must be root's, and sticky if others can write to it", dir)
		case stat.Mode&0o001 == 0:
			return "", fmt.Errorf("the server, which does not run as root, cannot enter %s", dir)
		case dir == "/":
			return temp, nil
		}
	}
}

// serverAccount returns the IDs with which the server runs if this process is root, which servers refuse to be. The
// tested SQL can run programs, so they are those of no account, and own nothing.
func serverAccount() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	const first, last = 65520, 65533 // neither Debian nor systemd gives these out, and a container has them
	for id := uint32(last); id >= first; id-- {
		_, noUser := user.LookupId(strconv.Itoa(int(id)))
		_, noGroup := user.LookupGroupId(strconv.Itoa(int(id)))
		if noUser != nil && noGroup != nil {
			return &syscall.Credential{Uid: id, Gid: id}, nil
		}
	}
	return nil, fmt.Errorf("the server needs an unused ID from %d to %d: free one, or run the test as another user than root", first, last)
}
