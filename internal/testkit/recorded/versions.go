package recorded

import (
	"go/version"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"

	"driftlock/internal/runtimehook"

	"github.com/redis/go-redis/v9"
)

// Reference returns the text with which to compare got, the result of a run that uses go-redis or machines. With the
// versions in go.mod, that is the recording in a file. Other versions have no recording, so it is the result of a
// second run, which it gets from again.
func Reference(t testing.TB, file, got string, again func() string) (want string, differs Reporter) {
	t.Helper()
	_, goRedis := requiredVersions(t)
	hasOtherOrder := runtimehook.Enabled() && !isPlatform(t)
	if redis.Version() == goRedis && !hasOtherOrder { // the timeouts and retries of go-redis are a part of a run
		return Text(t, file, got), func(difference string) {
			t.Helper()
			Differs(t, file, "%s", difference)
		}
	}
	return again(), func(difference string) {
		t.Helper()
		t.Errorf("two runs differ, with %s on %s and go-redis %s:\n%s", runtime.Version(), runtime.GOARCH, redis.Version(), difference)
	}
}

// A Reporter fails the test with a difference from the text that Reference has returned.
type Reporter func(difference string)

// Run fails the test unless run returns the text of its Reference.
func Run(t testing.TB, file string, run func() string) {
	t.Helper()
	got := run()
	if want, differs := Reference(t, file, got, run); got != want {
		differs("--- got\n" + got + "\n--- want\n" + want)
	}
}

// isPlatform reports whether goroutines run on machines in the recorded order. That order holds within one version of Go,
// whatever its patch release, and one architecture.
func isPlatform(t testing.TB) bool {
	t.Helper()
	language, _ := requiredVersions(t)
	return version.Lang(runtime.Version()) == language && runtime.GOARCH == "amd64"
}

var requirements = regexp.MustCompile(`(?s)\ngo (\d+\.\d+).*go-redis/v9 v(\S+)`)

// requiredVersions returns the versions in Driftlock's go.mod, as in "go1.27" and "9.6.3".
func requiredVersions(t testing.TB) (language, goRedis string) {
	t.Helper()
	_, thisFile, _, _ := runtime.Caller(0)
	goMod, err := os.ReadFile(filepath.Join(filepath.Dir(thisFile), "../../../go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	versions := requirements.FindStringSubmatch(string(goMod))
	if versions == nil {
		t.Fatal("go.mod lacks the version of Go or of go-redis")
	}
	return "go" + versions[1], versions[2]
}
