// Package attach connects a SQL server with a test. It is what packages simpg and simmysql share.
package attach

import (
	"fmt"
	"testing"
	"time"

	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// A Migration prepares the database at an address.
type Migration = func(dsn string) error

// Host starts a server that lasts until t ends, and returns the option that adds it as a host. The migration may be nil.
func Host(t *testing.T, name string, start func(Migration) (sqlhost.Store, error), migrate Migration) world.Option {
	t.Helper()
	if migrate == nil {
		migrate = func(string) error { return nil }
	}
	server, err := start(migrate)
	if err != nil {
		t.Fatal(err)
	}
	stopAtEnd(t, server)
	return world.All(world.DoAsHost(name, server.Serve), world.WithRules(func(r *config.Config) { r.AddStore(name, server) }))
}

// A test is the part of a *testing.T that stopAtEnd uses.
type test interface {
	Cleanup(func())
	Deadline() (deadline time.Time, ok bool)
}

// stopAtEnd stops a server when the test ends, but waits for at most half of the time that -timeout leaves. Go prints a
// test's log only after its cleanup, so the panic at the deadline would lose the verdict. If the test binary exits
// first, the keeper and the janitor of package sqlhost still end the server and remove its folder.
func stopAtEnd(t test, server sqlhost.Store) {
	t.Cleanup(func() {
		var outOfTime <-chan time.Time
		if deadline, isLimited := t.Deadline(); isLimited {
			outOfTime = time.After(time.Until(deadline) / 2)
		}
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			server.Stop()
		}()
		select {
		case <-stopped:
		case <-outOfTime:
		}
	})
}

// Query is the function Query of the package with the name pkg.
func Query(pkg string, p *world.Process, host, sql string) [][]string {
	program, ok := scheduler.CurrentProcess().(world.Program)
	if !ok {
		p.Fatalf(`%s.Query needs full simulation: use package simtest, and "go tool replay test"`, pkg)
		return nil
	}
	state := program.Store(host)
	server, ok := state.Store.(sqlhost.Store)
	if !ok || server.Name() != pkg {
		program.Misused(fmt.Sprintf("%[1]s.Query: the test has no %[1]s.Host named %[2]q", pkg, host))
		return nil
	}
	rows, err := server.Query(state, sql)
	if err != nil {
		program.Misused(fmt.Sprintf("%s.Query(%.200q): %v", pkg, sql, err))
	}
	return rows
}
