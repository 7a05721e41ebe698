package postgres

import (
	"context"
	"database/sql"

	_ "github.com/lib/pq"
)

// Claim gives the oldest free job to a worker. One statement is not enough without the locking clause "FOR UPDATE SKIP
// LOCKED": until it has committed, the subquery of another worker sees the same job as free.
func Claim(ctx context.Context, db *sql.DB, worker, locking string) error {
	_, err := db.ExecContext(ctx, `UPDATE job SET owner = $1, claims = claims + 1
		WHERE id = (SELECT id FROM job WHERE owner IS NULL ORDER BY id LIMIT 1 `+locking+")", worker)
	return err
}
