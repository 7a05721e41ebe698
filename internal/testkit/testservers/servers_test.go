package testservers

import (
	"net"
	"os"
	"testing"
	"time"

	"driftlock/internal/testkit"
)

// Each server starts, accepts connections, starts again on the same address after Kill, and
// leaves no files behind.
func TestServers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, k := range []Kind{Redis, Postgres, MariaDB} {
		t.Run(string(k), func(t *testing.T) {
			if k != Redis {
				testkit.Thorough(t)
			}
			t.Parallel()
			var shared Shared
			s := shared.Server(t, k)
			defer shared.Stop()
			serves := func() bool {
				c, err := net.DialTimeout("tcp", s.Addr, 5*time.Second)
				if err == nil {
					c.Close()
				}
				return err == nil
			}
			if !serves() {
				t.Errorf("%s does not accept connections", s.Addr)
			}
			s.Kill()
			if serves() {
				t.Errorf("%s still accepts connections after Kill", s.Addr)
			}
			if err := s.Run(); err != nil || !serves() {
				t.Errorf("does not start again: %v", err)
			}
			shared.Stop()
			if _, err := os.Stat(s.dir); err == nil || serves() {
				t.Errorf("%s is not deleted, or the server still runs", s.dir)
			}
		})
	}
}

func TestMissing(t *testing.T) {
	t.Parallel()
	if path, err := program("no-such-program", t.TempDir()); err == nil {
		t.Error(path)
	}
}
