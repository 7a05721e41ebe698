package bank

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

// TestVersionWithFake is TestVersion as it would be without simpg: a host imitates the account. "bench postgres" compares
// the two.
func TestVersionWithFake(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), func(p *sim.Process) {
		replica(p, nil, func(ctx context.Context, _ *sql.DB, _ redlock.Token) error {
			balance, version, err := callFake(ctx, http.MethodGet, "")
			if err == nil {
				checkLimits()
				_, _, err = callFake(ctx, http.MethodPut, fmt.Sprintf("?balance=%d&version=%d", balance+10, version))
			}
			return err
		})
	}, simtest.HTTPHost("db", fakeAccount), simtest.AllowWarnings("no-control")) // the version makes the lock needless
}

func fakeAccount(p *sim.Process) http.Handler {
	var mu sync.Mutex
	var balance, version, ledger int
	p.Cleanup(func() {
		if balance != ledger {
			p.Fatalf("the balance and the ledger differ: %d, %d", balance, ledger)
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.FormValue("version") == strconv.Itoa(version) {
			balance, _ = strconv.Atoi(r.FormValue("balance"))
			version, ledger = version+1, ledger+10
		}
		fmt.Fprintln(w, balance, version)
	})
}

func callFake(ctx context.Context, method, query string) (balance, version int, err error) {
	request, _ := http.NewRequestWithContext(ctx, method, "http://db/account"+query, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, 0, err
	}
	defer response.Body.Close()
	_, err = fmt.Fscan(response.Body, &balance, &version)
	return balance, version, err
}
