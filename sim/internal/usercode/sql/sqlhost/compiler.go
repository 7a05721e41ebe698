package sqlhost

import (
	"fmt"
	"os/exec"
	"strings"
)

// FindCompiler returns the path of a C compiler for glibc, or says what the package with that name needs.
func FindCompiler(name string) (string, error) {
	for _, program := range []string{"cc", "gcc"} {
		path, err := exec.LookPath(program)
		if err != nil {
			continue
		}
		if hasOtherLibc(path) {
			return "", fmt.Errorf("%s needs Linux with glibc, and %s compiles for another C library, such as Alpine's musl: "+
				"run the test in a container of Debian or Ubuntu", name, path)
		}
		return path, nil
	}
	return "", fmt.Errorf(`%s needs a C compiler for glibc, and there is no "cc" on the PATH: `+
		`install one, as with "apt-get install gcc libc6-dev"`, name)
}

// hasOtherLibc is false for a compiler that fails, because Process.Compile reports that with the compiler's output.
func hasOtherLibc(compiler string) bool {
	cmd := exec.Command(compiler, "-E", "-dM", "-x", "c", "-")
	cmd.Stdin = strings.NewReader("#include <errno.h>\n")
	macros, err := cmd.Output()
	return err == nil && !strings.Contains(string(macros), "#define __GLIBC__ ")
}
