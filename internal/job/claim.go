package job

import (
	"fmt"
	"os"
	"path/filepath"

	"driftlock/internal/filelock"
	"driftlock/internal/output"
)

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
	lock, err := os.OpenFile(filepath.Join(folder, "."+filepath.Base(target)+".lock"), os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, fmt.Errorf("the record %s cannot be written: %w", file, err)
	}
	if !filelock.Try(lock) {
		lock.Close()
		return nil, fmt.Errorf("the record %s is in use by another search or sweep: wait until that ends, or choose another file", file)
	}
	return func() {
		_ = os.Remove(lock.Name()) // while it is locked, so that it is not the next job's
		lock.Close()
	}, nil
}

// checkRegular refuses a pipe or a device, from which no job could resume.
func checkRegular(file string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return fmt.Errorf("%s is no regular file, which a record needs: choose another name", file)
	}
	return nil
}
