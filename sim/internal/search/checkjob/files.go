package checkjob

import (
	"crypto/sha256"
	"fmt"
	"regexp"

	"driftlock/internal/textio/output"
)

// SaveNew writes a scenario to the file X.json. If that has another scenario, the name gets a hash, as in X+9f86d081.json, so
// that two branches don't choose the same name. Several processes may do so at once.
func SaveNew(file string, text []byte) (_ string, isNew bool, err error) {
	stem := ending.ReplaceAllString(file, "")
	return output.WriteNew(func(n int) string {
		if n == 1 {
			return stem + ".json"
		}
		return fmt.Sprintf("%s+%.4x.json", stem, sha256.Sum256(fmt.Appendf(nil, "%d %s", n, text)))
	}, text)
}

var ending = regexp.MustCompile(`(\+[^/\\]+)?\.json$`)
