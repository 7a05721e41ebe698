package locks

import (
	"context"
	"database/sql"
	"net"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simlock"
	"driftlock/sim/simmysql"
	"driftlock/sim/simpg"

	"cirello.io/pglock"
	_ "github.com/go-sql-driver/mysql"
	"github.com/lib/pq"
	mysqllock "github.com/sanketplus/go-mysql-lock"
)

// pglock ends the holder's context when a heartbeat fails, and names no time for that.
func TestPglock(t *testing.T) {
	needServer(t, "postgres", simpg.Available())
	compare(t, "pglock", simlock.Lock{
		Open: openPglock, Options: []sim.Option{simpg.Host(t, "db", createLockTable)},
		Waits: true, AutoRenews: true, NoticesWithin: simlock.Never,
	})
}

func createLockTable(dsn string) error {
	db, _ := sql.Open("postgres", dsn)
	defer db.Close()
	client, err := pglock.New(db)
	if err != nil {
		return err
	}
	return client.CreateTable()
}

func openPglock(_ *sim.Process, ttl time.Duration) (simlock.Client, error) {
	connector, err := pq.NewConnector("postgres://app@db:5432/app?sslmode=disable")
	if err != nil {
		return simlock.Client{}, err
	}
	connector.Dialer(limitingDialer{})
	db := sql.OpenDB(connector)
	client, err := pglock.New(db, pglock.WithLeaseDuration(ttl), pglock.WithHeartbeatFrequency(ttl/4))
	return simlock.Client{Close: func() { db.Close() }, Do: func(ctx context.Context, work func(context.Context)) error {
		return client.Do(ctx, "job", func(held context.Context, _ *pglock.Lock) error {
			work(held)
			return nil
		})
	}}, err
}

// A limitingDialer limits each statement, because lib/pq does not end a read when its context ends. Without it, a call of
// pglock waits forever on a silent connection.
type limitingDialer struct{}

func (d limitingDialer) Dial(network, address string) (net.Conn, error) {
	return d.DialTimeout(network, address, 5*time.Second)
}

func (limitingDialer) DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
	conn, err := net.DialTimeout(network, address, timeout)
	return limitedConn{conn}, err
}

type limitedConn struct{ net.Conn }

func (c limitedConn) Write(b []byte) (int, error) {
	c.SetDeadline(time.Now().Add(10 * time.Second))
	return c.Conn.Write(b)
}

// go-mysql-lock waits a second between pings, and gives each a second. So a loss just after the server has answered one
// is noticed within three.
func TestMySQLLock(t *testing.T) {
	needServer(t, "mariadb", simmysql.Available())
	compare(t, "go-mysql-lock", simlock.Lock{
		Open: openMySQLLock, Options: []sim.Option{simmysql.Host(t, "db", nil)},
		Waits: true, Session: true, NoticesWithin: 3 * time.Second,
	})
}

func openMySQLLock(*sim.Process, time.Duration) (simlock.Client, error) {
	const timeoutSeconds = 3600 // MariaDB refuses the library's default of -1
	db, err := sql.Open("mysql", "app@tcp(db:3306)/app?interpolateParams=true")
	locker := mysqllock.NewMysqlLocker(db)
	return simlock.Client{Close: func() { db.Close() }, Acquire: func(ctx context.Context) (simlock.Lease, error) {
		lock, err := locker.ObtainTimeoutContext(ctx, "job", timeoutSeconds)
		if err != nil {
			return simlock.Lease{}, err
		}
		return simlock.Lease{Release: func(context.Context) error { return lock.Release() }, Lost: lock.GetContext().Done()}, nil
	}}, err
}
