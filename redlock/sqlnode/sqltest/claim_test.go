package sqltest

import (
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"driftlock/redlock/fence"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

// A fencedAccount is account 1, behind a Column or a Ledger.
type fencedAccount struct {
	claim func(token uint64) error
	write func(token uint64, balance int64) error
}

func eachFencedAccount(t *testing.T, test func(t *testing.T, db *databases.Database, a fencedAccount)) {
	t.Parallel()
	t.Run("Column", func(t *testing.T) {
		eachDatabase(t, func(t *testing.T, db *databases.Database) { test(t, db, behindColumn(t, db)) })
	})
	t.Run("Ledger", func(t *testing.T) {
		eachDatabase(t, func(t *testing.T, db *databases.Database) { test(t, db, behindLedger(t, db)) })
	})
}

func behindColumn(t *testing.T, db *databases.Database) fencedAccount {
	c := newAccounts(t, db)
	return fencedAccount{
		claim: func(token uint64) error { return c.Claim(t.Context(), db, 1, token) },
		write: func(token uint64, balance int64) error {
			return c.Update(t.Context(), db, 1, token, "balance = {1}", balance)
		},
	}
}

func behindLedger(t *testing.T, db *databases.Database) fencedAccount {
	newAccounts(t, db)
	l := fence.Ledger{Dialect: db.Dialect, Table: "fences"}
	schema, err := l.Schema()
	must(t, err)
	exec(t, db, schema)
	update := db.Dialect.Statement("UPDATE account SET balance = {1} WHERE id = 1")
	return fencedAccount{
		claim: func(token uint64) error { return l.Claim(t.Context(), db.DB, "account 1", token) },
		write: func(token uint64, balance int64) error {
			return l.Do(t.Context(), db.DB, "account 1", token, func(tx *sql.Tx) error {
				_, err := tx.ExecContext(t.Context(), update.Text, update.Args(balance)...)
				return err
			})
		},
	}
}

// TestClaimLosesNoUpdate: two holders each add 1, and the write of the first comes after each step of
// the second in turn. The balance has every write that was accepted.
func TestClaimLosesNoUpdate(t *testing.T) {
	eachFencedAccount(t, func(t *testing.T, db *databases.Database, a fencedAccount) {
		for lateAt := range 4 {
			first, second := uint64(41+2*lateAt), uint64(42+2*lateAt)
			must(t, a.claim(first))
			before, _ := balance(t, db, 1)
			var read int64
			var late error
			for i, step := range []func(){
				func() {},
				func() { must(t, a.claim(second)) },
				func() { read, _ = balance(t, db, 1) },
				func() { must(t, a.write(second, read+1)) },
			} {
				if step(); i == lateAt {
					late = a.write(first, before+1)
				}
			}
			wantLate, added := fence.ErrStale, int64(1)
			if lateAt == 0 {
				wantLate, added = nil, 2
			}
			if after, _ := balance(t, db, 1); after != before+added || !errors.Is(late, wantLate) {
				t.Errorf("late write after step %d: %v, and the balance went from %d to %d", lateAt, late, before, after)
			}
		}
	})
}

// TestClaimConcurrent: holders that all overlap lose no increment that was accepted.
func TestClaimConcurrent(t *testing.T) {
	eachFencedAccount(t, func(t *testing.T, db *databases.Database, a fencedAccount) {
		must(t, a.claim(41))
		var tokens, accepted atomic.Uint64
		tokens.Store(41)
		increment := func(token uint64) error {
			if err := a.claim(token); err != nil {
				return err
			}
			var read int64
			if err := db.QueryRow("SELECT balance FROM account WHERE id = 1").Scan(&read); err != nil {
				return err
			}
			return a.write(token, read+1)
		}
		var all sync.WaitGroup
		for range 3 {
			all.Go(func() {
				for range 20 {
					if err := increment(tokens.Add(1)); err == nil {
						accepted.Add(1)
					} else if !errors.Is(err, fence.ErrStale) {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		if b, _ := balance(t, db, 1); accepted.Load() == 0 || b != 100+int64(accepted.Load()) {
			t.Errorf("%d increments were accepted, and the balance went from 100 to %d", accepted.Load(), b)
		}
	})
}

func TestClaimErrors(t *testing.T) {
	eachFencedAccount(t, func(t *testing.T, db *databases.Database, a fencedAccount) {
		for _, s := range []struct {
			token uint64
			want  error
		}{{0, fence.ErrMissing}, {42, nil}, {42, nil}, {41, fence.ErrStale}} {
			if err := a.claim(s.token); !errors.Is(err, s.want) {
				t.Errorf("token %d: %v, want %v", s.token, err, s.want)
			}
		}
		if b, _ := balance(t, db, 1); b != 100 {
			t.Errorf("claims changed the balance to %d", b)
		}
	})
}

func TestClaimOfMissingRow(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		if err := newAccounts(t, db).Claim(t.Context(), db, 3, 41); !errors.Is(err, sql.ErrNoRows) {
			t.Error(err)
		}
	})
}
