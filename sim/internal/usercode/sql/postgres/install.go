package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"

	"driftlock/sim/internal/usercode/sql/sqlhost"
)

const (
	name = "simpg"

	// binVariable names the folder with the server's programs.
	binVariable = "DRIFTLOCK_POSTGRES"

	oldestVersion = 15
)

// An installation is what a cluster needs from the computer.
type installation struct {
	bin      string
	version  int // the major one
	compiler string
}

// Available returns what is missing on this computer, or nil.
func Available() error {
	_, err := find()
	return err
}

func find() (found installation, err error) {
	if runtime.GOOS != "linux" {
		return found, errors.New("simpg needs Linux with glibc: run the test in a container that has PostgreSQL and a C compiler")
	}
	if found.bin, found.version, err = findServer(); err != nil {
		return found, err
	}
	found.compiler, err = sqlhost.FindCompiler(name)
	return found, err
}

// findServer takes the folder that is set, or else the first that is new enough.
func findServer() (bin string, version int, err error) {
	if bin = os.Getenv(binVariable); bin != "" {
		if version, err = versionIn(bin); err != nil {
			return "", 0, fmt.Errorf("%s must be a folder with the programs of PostgreSQL: %w", binVariable, err)
		}
		bin, err = filepath.Abs(bin)
		return bin, version, err
	}
	debian, _ := filepath.Glob("/usr/lib/postgresql/[1-9][0-9]/bin") // the pattern is valid
	slices.Reverse(debian)
	if initdb, err := exec.LookPath("initdb"); err == nil {
		initdb, _ = filepath.EvalSymlinks(initdb) // its folder fails below
		debian = slices.Insert(debian, 0, filepath.Dir(initdb))
	}
	var first error
	for _, bin := range debian {
		version, err := versionIn(bin)
		if err == nil {
			return bin, version, nil
		}
		first = cmp.Or(first, err)
	}
	return "", 0, fmt.Errorf(`simpg needs the server of PostgreSQL: install it, as with "apt-get install postgresql", or set %s `+
		"to the folder of its programs (%w)", binVariable, cmp.Or(first, errors.New("there is no initdb on the PATH or in /usr/lib/postgresql")))
}

var majorVersion = regexp.MustCompile(`\) (\d+)`)

func versionIn(bin string) (int, error) {
	for _, program := range []string{"initdb", "pg_resetwal"} {
		if _, err := os.Stat(filepath.Join(bin, program)); err != nil {
			return 0, err
		}
	}
	out, err := exec.Command(filepath.Join(bin, "postgres"), "--version").Output()
	match := majorVersion.FindSubmatch(out)
	if err != nil || match == nil {
		return 0, fmt.Errorf("postgres in %s does not report its version: %w", bin, cmp.Or(err, fmt.Errorf("%q", out)))
	}
	version, _ := strconv.Atoi(string(match[1])) // they are digits
	if version < oldestVersion {
		return 0, fmt.Errorf("%s has version %d, and the oldest that works is %d", bin, version, oldestVersion)
	}
	return version, nil
}
