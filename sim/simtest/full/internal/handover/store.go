package handover

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"driftlock/internal/fullsim/overlay"
	"driftlock/internal/textio/filelock"
)

// A store is the folder that keeps a test binary for each package and set of flags, so that a warm run need not link one.
type store string

// A store drops the binaries that were used longest ago, beyond these limits. The age is that of Go's build cache.
const (
	maxAge   = 5 * 24 * time.Hour
	maxBytes = 1 << 30
)

func openStore() (store, error) {
	cache, err := overlay.CacheDir()
	return store(filepath.Join(cache, "tests")), err
}

// An entry is a folder of a store that this process has locked. Its modification time is that of its last use.
type entry struct{ folder *os.File }

func (e entry) dir() string    { return e.folder.Name() }
func (e entry) binary() string { return filepath.Join(e.dir(), binaryName) }
func (e entry) unlock()        { e.folder.Close() }

const binaryName = "machines.test"

func (e entry) hasBinary() bool {
	_, err := os.Stat(e.binary())
	return err == nil
}

// lock waits for the entry with a key, and creates it if it is missing.
func (s store) lock(ctx context.Context, key string) (entry, error) {
	const pollInterval = 20 * time.Millisecond
	dir := filepath.Join(string(s), fmt.Sprintf("%.8x", sha256.Sum256([]byte(key))))
	for ; ctx.Err() == nil; time.Sleep(pollInterval) {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return entry{}, fmt.Errorf("%w: set DRIFTLOCK_CACHE to a folder that you may write to", err)
		}
		e, err := tryLock(dir)
		if !errors.Is(err, errBusy) && !errors.Is(err, fs.ErrNotExist) {
			os.Chtimes(dir, time.Time{}, time.Now()) // at worst, the entry is pruned early
			return e, err
		}
	}
	return entry{}, context.Cause(ctx)
}

var errBusy = errors.New("another process has the entry")

func tryLock(dir string) (entry, error) {
	folder, err := os.Open(dir)
	if err != nil {
		return entry{}, err
	}
	if !filelock.Try(folder) {
		folder.Close()
		return entry{}, errBusy
	}
	return entry{folder}, nil
}

// prune removes old entries that no process has locked. An error only leaves them for the next time.
func (s store) prune(now time.Time, room int64) {
	children, _ := os.ReadDir(string(s))
	var folders []fs.FileInfo
	for _, child := range children {
		if info, err := child.Info(); err == nil {
			folders = append(folders, info)
		}
	}
	slices.SortFunc(folders, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, folder := range folders {
		dir := filepath.Join(string(s), folder.Name())
		if binary, err := os.Stat(filepath.Join(dir, binaryName)); err == nil {
			room -= binary.Size()
		}
		if room >= 0 && now.Sub(folder.ModTime()) <= maxAge {
			continue
		}
		if e, err := tryLock(dir); err == nil {
			os.RemoveAll(dir)
			e.unlock()
		}
	}
}

// copyTo copies the binary to a file.
func (e entry) copyTo(file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return err
	}
	from, err := os.Open(e.binary())
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o777)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}
