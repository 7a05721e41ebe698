package sqltest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

// A database that needs 5 ms for a statement would need longer than the node timeout for a batch of 128.
func TestSlowStatements(t *testing.T) {
	eachSetup(t, drivers[:1], func(t *testing.T, direct *databases.Database) {
		db, p := throughProxy(t, direct)
		l, err := redlock.New([]redlock.Node{newNode(t, db)})
		must(t, err)
		defer l.Close()
		p.delay.Store(int64(5 * time.Millisecond))
		var callers sync.WaitGroup
		for i := range 200 {
			callers.Go(func() {
				nothing := func(context.Context, redlock.Token) error { return nil }
				if err := redlock.Do(t.Context(), l, fmt.Sprint(i), 30*time.Second, nothing); err != nil && !t.Failed() {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		wantCount(t, direct, "redlock", 0)
	})
}
