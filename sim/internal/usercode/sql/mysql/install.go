package mysql

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"

	"driftlock/sim/internal/usercode/sql/sqlhost"
)

const (
	name = "simmysql"

	// programVariable names the server's program.
	programVariable = "DRIFTLOCK_MYSQL"
)

// An installation is what a server needs from the computer.
type installation struct {
	program   string
	installer string // makes MariaDB's data folder
	product   string // as in "MySQL 8.4"
	isOracle  bool
	compiler  string
}

// Available returns what is missing on this computer, or nil.
func Available() error {
	_, err := find()
	return err
}

func find() (found installation, err error) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return found, errors.New("simmysql needs Linux with glibc on amd64 or arm64: " +
			"run the test in a container that has MariaDB and a C compiler")
	}
	if found, err = findServer(); err != nil {
		return found, err
	}
	found.compiler, err = sqlhost.FindCompiler(name)
	return found, err
}

// programs are the usual ones. /usr/sbin is not on every PATH.
var programs = []string{"mariadbd", "mysqld", "/usr/sbin/mariadbd", "/usr/sbin/mysqld"}

// findServer takes the program that is set, or else the first that works.
func findServer() (installation, error) {
	if program := os.Getenv(programVariable); program != "" {
		found, err := examine(program)
		if err != nil {
			err = fmt.Errorf("%s must name the program mariadbd or mysqld: %w", programVariable, err)
		}
		return found, err
	}
	var first error
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			continue
		}
		found, err := examine(program)
		if err == nil {
			return found, nil
		}
		first = cmp.Or(first, err)
	}
	first = cmp.Or(first, errors.New("there is no mariadbd or mysqld on the PATH or in /usr/sbin"))
	return installation{}, fmt.Errorf(`simmysql needs the server of MariaDB or MySQL: install it, as with `+
		`"apt-get install mariadb-server", or set %s to its program (%w)`, programVariable, first)
}

var version = regexp.MustCompile(`(?:mysqld|mariadbd)\S*\s+Ver (\d+\.\d+)\S*?(-MariaDB)?(?:\s|-|$)`)

func examine(program string) (found installation, err error) {
	for _, resolve := range []func(string) (string, error){exec.LookPath, filepath.Abs, filepath.EvalSymlinks} {
		if program, err = resolve(program); err != nil {
			return found, err
		}
	}
	out, err := exec.Command(program, "--no-defaults", "--version").Output()
	match := version.FindStringSubmatch(string(out))
	if err != nil || match == nil {
		return found, fmt.Errorf("%s does not report the version of a server: %w", program, cmp.Or(err, fmt.Errorf("%.100q", out)))
	}
	if match[2] == "" {
		return installation{program: program, product: "MySQL " + match[1], isOracle: true}, nil
	}
	base := filepath.Dir(filepath.Dir(program))
	for _, folder := range []string{"bin", "scripts"} {
		if installer, err := exec.LookPath(filepath.Join(base, folder, "mariadb-install-db")); err == nil {
			return installation{program: program, installer: installer, product: "MariaDB " + match[1]}, nil
		}
	}
	return found, fmt.Errorf("there is no mariadb-install-db in %s", filepath.Join(base, "bin"))
}
