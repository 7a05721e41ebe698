package mysql

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
)

// A build that lacks a symbol is imitated by hooks that look for another name.
func TestBuildIsRefused(t *testing.T) {
	testkit.Long(t)
	if err := Available(); err != nil {
		testservers.Need(t, testservers.MariaDB, fmt.Errorf("%w: %w", testservers.ErrMissing, err))
	}
	defer func(source string) { hooksSource = source }(hooksSource)
	source := hooksSource
	for want, lacking := range map[string]*strings.Replacer{
		"the IDs of its connections":   strings.NewReplacer(`"global_thread_id`, `"no_id`, "21set_thread_id_counter", ""),
		"UUID() or RANDOM_BYTES()":     strings.NewReplacer(`"my_uuid`, `"no_uuid`, "14Item_func_uuid", ""),
		"does not wake a session that": strings.NewReplacer("t->cond == cond", "false"),
	} {
		hooksSource = lacking.Replace(source)
		s, err := Start(func(string) error { return nil })
		if err == nil {
			s.Stop()
		}
		if got := fmt.Sprint(err); !strings.Contains(got, "cannot control this build") || !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMissingServerSaysWhatToInstall(t *testing.T) {
	t.Setenv(programVariable, "")
	defer func(before []string) { programs = before }(programs)
	programs = []string{t.TempDir() + "/mariadbd"}
	if got := fmt.Sprint(Available()); !strings.Contains(got, "apt-get install mariadb-server") {
		t.Error(got)
	}
}
