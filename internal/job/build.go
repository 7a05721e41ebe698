package job

import (
	"crypto/sha256"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
)

// Build names the code of this program. A seed stands for the same run only within one build.
// It is the module's version if that is exact, and otherwise a hash of the executable.
var Build = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		module := &info.Main
		if module.Replace != nil {
			module = module.Replace
		}
		if strings.HasPrefix(module.Version, "v") && !strings.HasSuffix(module.Version, "+dirty") {
			return module.Version
		}
	}
	path, _ := os.Executable() // without a path, reading fails
	code, err := os.ReadFile(path)
	if err != nil {
		return "unknown"
	}
	return fmt.Sprintf("build-%.6x", sha256.Sum256(code))
})
