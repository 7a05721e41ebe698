package mysql

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"regexp"

	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/usercode/sql/mysql/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

var (
	//go:embed preload/hooks.c
	hooksSource string
	//go:embed preload/server.sh
	serverScript string
)

// A server is a private MariaDB or MySQL. It implements sqlhost.Store and sqlhost.Dialect.
type server struct {
	sqlhost.Server
	installation
	sql    *sqltext.Reader
	admin  *admin
	pin    *admin  // holds a snapshot
	judge  *judge  // or nil
	saved  *saved  // the result of the migration
	run    changes // since the last reset
	resets int
	alias  string // the name under which the clients of this run use defaultDatabase
}

// Start starts a server, and runs the migration with the address of its database. Stop it when you don't need it any more.
func Start(migrate func(dsn string) error) (sqlhost.Store, error) {
	in, err := find()
	if err != nil {
		return nil, err
	}
	s := &server{installation: in}
	program := sqlhost.Program{
		Name: name, Compiler: in.compiler, Hooks: hooksSource, Socket: "socket", IsReady: s.isReady,
		Script: serverScript, Arguments: append([]string{in.program, in.installer}, settings(in.isOracle)...),
	}
	if err := s.Start(s, program, func() error { return s.prepare(migrate) }); err != nil {
		return nil, err
	}
	return s, nil
}

// settings are the server's. It does little by itself, because that would not repeat, and it saves time on what is durable.
func settings(isOracle bool) (arguments []string) {
	all := []string{
		"skip-networking", "thread-cache-size=0", fmt.Sprint("max-connections=", sqlhost.Slots+50), "event-scheduler=OFF",
		"default-time-zone=+00:00", "character-set-server=utf8mb4", "skip-log-bin",
		"innodb-buffer-pool-size=64M", "innodb-flush-log-at-trx-commit=0", "innodb-doublewrite=0", "innodb-use-native-aio=0",
		"innodb-stats-persistent=0", "innodb-adaptive-hash-index=0", "innodb-flush-method=fsync",
		"innodb-buffer-pool-load-at-startup=0",
	}
	if isOracle {
		all = append(all, "loose-mysqlx=OFF", "tls-version=", "auto-generate-certs=OFF", "innodb-log-writer-threads=OFF",
			"innodb-file-per-table=0", "innodb-redo-log-capacity=64M", "information-schema-stats-expiry=0",
			"performance-schema=ON", "performance-schema-instrument=%=OFF") // without it, threads have no names
	} else {
		// Its purge seldom runs, so only a table with a file of its own gives back its space when it is emptied.
		all = append(all, "innodb-file-per-table=1", "innodb-log-file-size=32M", "performance-schema=OFF")
	}
	for _, setting := range all {
		arguments = append(arguments, "--"+setting)
	}
	return arguments
}

func (s *server) isReady() bool {
	_, noSocket := os.Lstat(s.Socket())
	_, noPID := os.Lstat(s.Home("pid"))
	return noSocket == nil && noPID == nil
}

// prepare tests the server, runs the migration, and saves its result.
func (s *server) prepare(migrate func(dsn string) error) (err error) {
	if s.admin, err = s.openAdmin(); err != nil {
		return err
	}
	if s.pin, err = s.openAdmin(); err != nil {
		return err
	}
	if err := s.selfTest(); err != nil {
		return fmt.Errorf("the simulator cannot control this build of %s (%s): %w\n"+
			"Debian's mariadb-server and conda-forge's mysql-server 8.4 work: set %s to one of their programs",
			s.product, s.program, err, programVariable)
	}
	loadZones(s.admin)
	system := s.admin.systemTables()
	s.admin.exec("CREATE DATABASE " + defaultDatabase)
	if s.admin.err != nil {
		return s.admin.err
	}
	if err := s.Migrate(func(socket string) error { return migrate(dsnOf(socket)) }); err != nil {
		return fmt.Errorf("%w%s", err, s.Advice(err.Error()))
	}
	s.Memory.Next = sqlhost.RealBackend
	if err := s.takeSnapshot(); err != nil {
		return err
	}
	if err := s.save(system); err != nil {
		return fmt.Errorf("the result of the migration cannot be saved: %w", err)
	}
	if _, err := s.Check("DO 1"); err != nil {
		return fmt.Errorf("the migration has left no account that clients can use: %w", err)
	}
	return nil
}

// takeSnapshot keeps the threads in the background from removing the rows that are deleted from now on, which would move locks.
func (s *server) takeSnapshot() error {
	s.pin.exec("START TRANSACTION WITH CONSISTENT SNAPSHOT")
	return s.pin.err
}

func (s *server) Product() string { return s.product }

func (*server) Port() int { return port }

func (*server) Hint() string {
	return "It has no TLS, so the clients need tls=false or preferred. If the migration has created databases, they must name one. " +
		"MariaDB needs allowNativePasswords=true; " + programVariable + " can name the mysqld of MySQL instead."
}

// unknownName matches the errors for a system variable, a collation and a character set that the server lacks.
var unknownName = regexp.MustCompile(`(?i)\berror (1193|1273|1115)\b`)

// Advice implements config.Adviser.
func (s *server) Advice(message string) string {
	if s.isOracle || !unknownName.MatchString(message) {
		return ""
	}
	return fmt.Sprintf(". This server is %s. If the code is for MySQL, set %s to its mysqld", s.product, programVariable)
}

func (s *server) Converse() config.Conversation { return wire.NewConversation(s.sql) }

func (s *server) StartUp(*sqlhost.Host) {
	s.judge.startUp(s.Memory)
	if s.run.hasStarted {
		s.Fail(s.Recover())
	}
	s.run.hasStarted = true
}

// Farewell is empty: the servers just close their connections.
func (*server) Farewell() []byte { return nil }

// End kills all sessions before the first releases its locks, or one that waits for those would commit.
func (s *server) End(backends []*sqlhost.Backend) {
	for _, b := range backends {
		if b.HangUp(); !b.Exited {
			s.admin.kill(b.ID)
		}
	}
	if s.admin.err != nil { // a session might never end
		s.Fail(s.admin.err)
		s.Kill()
	}
	sqlhost.AwaitExit(backends...)
}

func (s *server) Close() {
	for _, a := range []*admin{s.admin, s.pin} {
		if a != nil {
			a.conn.Close()
		}
	}
	if s.judge != nil {
		s.judge.Close()
	}
	s.admin, s.pin, s.judge = nil, nil, nil
}

// An admin is a session that runs in real time. After its first error it does nothing.
type admin struct {
	*client
	socket sqlhost.Descriptor
	id     string
	err    error
}

// adminSettings override what a migration or a run may have set. They keep each value as it is when rows are copied.
const adminSettings = `SET NAMES utf8mb4; USE mysql;
	SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0, lock_wait_timeout = 20, wait_timeout = 31536000`

func (s *server) openAdmin() (*admin, error) {
	s.Memory.Clocks, s.Memory.Next = sqlhost.StartedAt(restoredAt(0)), sqlhost.AdminBackend
	defer func() { s.Memory.Next = sqlhost.RealBackend }()
	socket, err := sqlhost.Dial(s.Socket())
	if err != nil {
		return nil, err
	}
	c, err := logIn(socket, "")
	if err != nil {
		socket.Close()
		return nil, err
	}
	a := &admin{client: c, socket: socket}
	a.exec(adminSettings)
	a.id = a.value("SELECT CONNECTION_ID()")
	return a, a.err
}

func (a *admin) query(sql string) [][]string {
	if a.err != nil {
		return nil
	}
	rows, err := a.client.query(sql)
	if _, isRefused := errors.AsType[*wire.ServerError](err); isRefused {
		a.err = fmt.Errorf("%.200s: %w", sql, err)
	} else if err != nil {
		a.err = fmt.Errorf("%w, or the code has killed a connection of the simulator: %w", sqlhost.ErrDied, err)
	}
	return rows
}

func (a *admin) exec(sql string) { a.query(sql) }

// value returns the first of a query, or "".
func (a *admin) value(sql string) string {
	if rows := a.query(sql); len(rows) > 0 {
		return rows[0][0]
	}
	return ""
}

// try executes a statement that the server may refuse, and returns that refusal.
func (a *admin) try(sql string) (refusal error) {
	if a.err != nil {
		return nil
	}
	a.exec(sql)
	if _, isRefused := errors.AsType[*wire.ServerError](a.err); isRefused {
		refusal, a.err = a.err, nil
	}
	return refusal
}

// kill ends a session, unless it has ended.
func (a *admin) kill(id int64) { a.try(fmt.Sprint("KILL ", id)) }
