package release

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"driftlock/internal/testkit/testservers"
)

// TestSharedStores lets processes of a release and of today share a store, as during a rolling upgrade. Each in
// turn writes first, so keys, token strings, tick keys and tables are checked in both directions.
func TestSharedStores(t *testing.T) {
	today := current.buildPeer(t)
	eachRelease(t, func(t *testing.T, released tree) {
		old := released.buildPeer(t)
		for name, order := range map[string][2]string{"upgrade": {old, today}, "rollback": {today, old}} {
			t.Run(name+"/redis", func(t *testing.T) {
				address := testservers.New(t, testservers.Redis).Addr
				shareLocks(t, peer{order[0], "redis", address}, peer{order[1], "redis", address})
			})
			t.Run(name+"/sqlite", func(t *testing.T) {
				file := filepath.Join(t.TempDir(), "locks.db")
				first, second := peer{order[0], "sqlite", file}, peer{order[1], "sqlite", file}
				shareLocks(t, first, second)
				first.expect(t, "true", "write", "account", "7")
				second.expect(t, "false", "write", "account", "6")
				second.expect(t, "true", "write", "account", "8")
			})
		}
	})
}

func shareLocks(t *testing.T, first, second peer) {
	for _, key := range []string{"order-7", "app:{tag}:k", "odd}{", "größe"} {
		token, earlier := first.acquire(t, key)
		second.expect(t, "held", "acquire", key)
		second.expect(t, "", "takeover", key, token)
		if _, later := second.acquire(t, key); later <= earlier {
			t.Errorf("%s: fencing token %d came after %d", key, later, earlier)
		}
	}
	first.expect(t, "true", "tick", "invoices")
	second.expect(t, "false", "tick", "invoices")
}

// buildPeer builds command peer against the tree.
func (tr tree) buildPeer(t *testing.T) (binary string) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(name)
		check(t, err)
		check(t, os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
	modfile := "-modfile=" + filepath.Join(dir, "go.mod")
	binary = filepath.Join(dir, "peer")
	succeed(t, ".", "go", "mod", "edit", modfile, "-replace=driftlock="+string(tr))
	succeed(t, ".", "go", "build", modfile, "-mod=mod", "-o", binary, "./peer")
	return binary
}

// A peer is a build of command peer, and the store that it uses.
type peer struct{ binary, store, address string }

func (p peer) call(t *testing.T, args ...string) string {
	t.Helper()
	return succeed(t, ".", p.binary, append([]string{p.store, p.address}, args...)...)
}

func (p peer) expect(t *testing.T, want string, args ...string) {
	t.Helper()
	if got := p.call(t, args...); got != want {
		t.Errorf("%q: got %q, want %q", args, got, want)
	}
}

func (p peer) acquire(t *testing.T, key string) (token string, fencingToken uint64) {
	t.Helper()
	out := p.call(t, "acquire", key)
	if _, err := fmt.Sscan(out, &token, &fencingToken); err != nil {
		t.Fatalf("acquire %s: %q: %v", key, out, err)
	}
	return token, fencingToken
}
