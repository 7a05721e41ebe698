package sqlnode

import (
	"driftlock/redlock/dialect"
	"driftlock/redlock/internal/sqltext"
)

// statements are the statements of a node. Their arguments are {1} the key, {2} the owner, {3} the
// TTL in milliseconds and {4} the fencing token.
type statements struct {
	acquire, extend, delete, end, look dialect.Statement
	granted                            int64 // if acquire changes so many rows, it has certainly set the key
}

// A key is free only when the clock has passed the millisecond in which it expires. Since the clock
// is rounded down, it lives at least for its TTL.
const (
	upsert = `INSERT INTO {table} AS held (lock_key, owner, expires, fence)
VALUES ({1}, {2}, {now} + {3}, {4})
ON CONFLICT (lock_key) DO UPDATE SET owner = excluded.owner, expires = excluded.expires,
	fence = CASE WHEN excluded.fence > held.fence THEN excluded.fence ELSE held.fence END
WHERE held.expires < {now} AND (excluded.fence = 0 OR excluded.fence > held.fence)`

	// In MySQL ON DUPLICATE KEY UPDATE has no WHERE, so each assignment has the condition. The last
	// one sees the new owner and expiry, or in MariaDB's modes ORACLE and SIMULTANEOUS_ASSIGNMENT
	// the old ones, and must hold for both.
	//
	// An existing row that was changed counts as two rows. One is a new row, or with
	// clientFoundRows=true an unchanged one, which LAST_INSERT_ID marks with 1. Its argument must
	// not be a constant, which would be evaluated for a new row too.
	//
	// Without autocommit, the NULL makes the statement fail.
	upsertMySQL = `INSERT INTO {table} (lock_key, owner, expires, fence)
VALUES ({1}, {2}, IF({commits}, {now} + {3}, NULL), {4})
ON DUPLICATE KEY UPDATE
	owner = IF(expires < {now} AND (VALUES(fence) = 0 OR fence < VALUES(fence)), VALUES(owner), owner),
	expires = IF(expires < {now} AND (VALUES(fence) = 0 OR fence < VALUES(fence)), VALUES(expires), expires),
	fence = IF(LAST_INSERT_ID(fence >= 0)
			AND (expires < {now} OR (owner = VALUES(owner) AND expires = VALUES(expires))),
		GREATEST(fence, VALUES(fence)), fence)`

	held = `lock_key = {1} AND owner = {2} AND expires >= {now} AND {commits}`

	// An extend never shortens a key. If it would live longer anyway, it gets one more millisecond,
	// because MySQL does not count unchanged rows.
	extend = `UPDATE {table} SET expires = CASE WHEN expires < {now} + {3} THEN {now} + {3} ELSE expires + 1 END
WHERE ` + held

	del = `DELETE FROM {table} WHERE ` + held + ` AND fence = 0`
	end = `UPDATE {table} SET expires = 0 WHERE ` + held + ` AND fence > 0`

	// look returns one row even if the key has none.
	look = `SELECT owner, CASE WHEN expires >= {now} THEN 1 ELSE 0 END, COALESCE(fence, 0), {commits}
FROM (SELECT 1 AS n) one_row LEFT JOIN {table} ON lock_key = {1} AND {commits}`

	exists = `SELECT 1 FROM {table} WHERE 1 = 0`

	schema = `CREATE TABLE IF NOT EXISTS {table} (
	lock_key {bytes} NOT NULL PRIMARY KEY,
	owner    {bytes} NOT NULL,
	expires  BIGINT NOT NULL, -- milliseconds since 1970 by the server's clock; 0: released
	fence    BIGINT NOT NULL  -- the highest token accepted; 0: none
){engine}`
)

func newStatements(d dialect.Dialect, table string) statements {
	sql := func(text string) dialect.Statement { return statement(d, table, text) }
	s := statements{extend: sql(extend), delete: sql(del), end: sql(end), look: sql(look)}
	s.acquire, s.granted = sql(upsert), 1
	if d == dialect.MySQL {
		s.acquire, s.granted = sql(upsertMySQL), 2
	}
	return s
}

// statement fills in text. {commits} is true if the connection commits each statement. Every write
// tests it, because it is a setting of each connection, and asking first would cost a round trip.
func statement(d dialect.Dialect, table, text string) dialect.Statement {
	commits := "(1 = 1)"
	if d == dialect.MySQL {
		commits = "(@@autocommit = 1)"
	}
	return d.Statement(text,
		"{table}", sqltext.Quote(d, table),
		"{bytes}", d.Bytes(),
		"{engine}", d.Engine(),
		"{commits}", commits,
	)
}
