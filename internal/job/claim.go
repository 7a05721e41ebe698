package job

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"driftlock/internal/textio/filelock"
	"driftlock/internal/textio/output"
)

var errInUse = errors.New("in use by another search or sweep")

// Claim keeps other processes from claiming a record until release is called. Without it, the job that saves last would replace
// the other's result. It does nothing if file is "".
//
// Each save replaces the record, so the lock is on an empty file beside it. A job that is killed leaves that file unlocked, and
// the next job takes it over.
func Claim(file string) (release func(), err error) {
	if file == "" {
		return func() {}, nil
	}
	if err := checkRegular(file); err != nil {
		return nil, err
	}
	target := output.Target(file)
	folder := filepath.Dir(target)
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, err
	}
	lock, err := openLock(filepath.Join(folder, "."+filepath.Base(target)+".lock"))
	if err != nil {
		return nil, fmt.Errorf("the record %s cannot be written: %w", file, err)
	}
	if !filelock.Try(lock) {
		lock.Close()
		return nil, fmt.Errorf("the record %s is %w: wait until that ends, or choose another file", file, errInUse)
	}
	return func() {
		_ = os.Remove(lock.Name()) // while it is locked, so that it is not the next job's
		lock.Close()
	}, nil
}

// Update calls change while it has the claim of a record. It is for processes that may share a record, and each claim it
// only to read and save it, so it waits for its turn.
func Update(file string, change func() error) error {
	const patience, between = time.Minute, 5 * time.Millisecond
	began := time.Now()
	release, err := Claim(file)
	for errors.Is(err, errInUse) && time.Since(began) < patience {
		time.Sleep(between)
		release, err = Claim(file)
	}
	if err != nil {
		return err
	}
	defer release()
	return change()
}

// openLock opens a file for writing, without which NFS grants no lock. One that another user's job has left may only be
// readable, which is enough on a local disk.
func openLock(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666)
	if errors.Is(err, fs.ErrPermission) {
		return os.OpenFile(name, os.O_RDONLY|os.O_CREATE, 0o666)
	}
	return f, err
}

// checkRegular refuses a pipe or a device, from which no job could resume.
func checkRegular(file string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return fmt.Errorf("%s is no regular file, which a record needs: choose another name", file)
	}
	return nil
}
