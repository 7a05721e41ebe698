package job

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// Build names the code of this program. A seed stands for the same run only within one build.
// It is the module's version or commit if that is exact, and otherwise a hash of the executable.
var Build = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if version := exactVersion(info); version != "" {
			return version
		}
	}
	path, _ := os.Executable() // without a path, reading fails
	code, err := os.ReadFile(path)
	if err != nil {
		return "unknown"
	}
	return fmt.Sprintf("build-%.6x", sha256.Sum256(code))
})

// exactVersion returns "" unless a build is of a published version or a clean commit.
func exactVersion(info *debug.BuildInfo) string {
	module := cmp.Or(info.Main.Replace, &info.Main)
	if strings.HasPrefix(module.Version, "v") && !strings.HasSuffix(module.Version, "+dirty") {
		return module.Version
	}
	// Go derives no version from a repository without a module at its root.
	isClean := slices.Contains(info.Settings, debug.BuildSetting{Key: "vcs.modified", Value: "false"})
	for _, setting := range info.Settings {
		if isClean && setting.Key == "vcs.revision" {
			return fmt.Sprintf("commit-%.12s", setting.Value)
		}
	}
	return ""
}
