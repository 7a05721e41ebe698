package overlay

import (
	"fmt"
	"os"
	"path/filepath"
)

// CacheDir returns the folder for the overlay, and for the programs that replay builds.
func CacheDir() (string, error) {
	if dir := os.Getenv("DRIFTLOCK_CACHE"); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("%w: set DRIFTLOCK_CACHE to a folder for the overlay", err)
	}
	return filepath.Join(dir, "driftlock", "machines"), nil
}

// EnsureProgram calls build unless a program exists. That function writes a draft into an empty folder, and the draft
// becomes the program in one step. So several processes may do this at once.
func EnsureProgram(program string, build func(draft string) error) error {
	if _, err := os.Stat(program); err == nil {
		return nil
	}
	dir := filepath.Dir(program)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return fmt.Errorf("%w: set DRIFTLOCK_CACHE to a folder that you may write to", err)
	}
	temp, err := os.MkdirTemp(dir, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	draft := filepath.Join(temp, filepath.Base(program))
	if err := build(draft); err != nil {
		return err
	}
	if err := os.Rename(draft, program); err != nil {
		if _, missing := os.Stat(program); missing != nil { // on Windows, another process may be running it
			return err
		}
	}
	return nil
}
