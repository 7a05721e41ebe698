package reporting

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"driftlock/internal/textio/output"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/simtest/internal/savedfile"
	"driftlock/sim/simtest/internal/testenv"
)

// After a fix, "replay diff FILE" shows where the new run diverges from the one that failed. The old code is gone by
// then, so each failure leaves its trace in the user's cache folder, such as ~/.cache/driftlock-traces.

// A failureCache has the last failed run of each file of a test.
type failureCache struct{ in testenv.Invocation }

// remember keeps the run in which a file has failed, so that "replay diff" can compare it with the run after a fix.
// It ignores errors, because that command says so if it finds nothing.
func (m failureCache) remember(o *outcome.Outcome, file string) {
	memory, err := m.fileOf(file)
	if err != nil || m.in.Request.Task == replayproto.Diff {
		return
	}
	result := resultOf(o, true)
	if !o.Failed() {
		result.FailedOutside()
	}
	text, err := json.Marshal(result)
	if errors.Join(err, os.MkdirAll(filepath.Dir(memory), 0o700)) == nil {
		_ = output.WriteFile(memory, text)
	}
	forgetOldTraces(filepath.Dir(memory))
}

// traceName matches the names that fileOf gives.
var traceName = regexp.MustCompile(`^[0-9a-f]{32}$`)

// forgetOldTraces deletes the traces in a folder that remember has not written for 30 days.
func forgetOldTraces(folder string) {
	const lifetime = 30 * 24 * time.Hour
	entries, _ := os.ReadDir(folder) // the next failure tries again
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && traceName.MatchString(entry.Name()) &&
			time.Since(info.ModTime()) > lifetime {
			os.Remove(filepath.Join(folder, entry.Name()))
		}
	}
}

// last returns what remember has kept, or nil.
func (m failureCache) last(file string) (result *replayproto.Result) {
	memory, err := m.fileOf(file)
	if err != nil {
		return nil
	}
	text, err := os.ReadFile(memory)
	if err != nil || json.Unmarshal(text, &result) != nil {
		return nil
	}
	return result
}

// fileOf returns where the last failure of a file is kept. Another package, test or scenario has another place.
func (m failureCache) fileOf(file string) (string, error) {
	cache, noCache := os.UserCacheDir()
	folder, noFolder := filepath.EvalSymlinks(savedfile.Home)
	sc, noScenario := savedfile.Load(file)
	if err := errors.Join(noCache, noFolder, noScenario); err != nil {
		return "", err
	}
	key := sha256.Sum256(sc.AppendJSON(fmt.Appendln(nil, folder, m.in.T.Name())))
	return filepath.Join(cache, "driftlock-traces", fmt.Sprintf("%.16x", key)), nil
}
