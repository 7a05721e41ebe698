package postgres

import (
	_ "embed"
	"fmt"
	"os"
	"strings"

	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

var (
	//go:embed preload/hooks.c
	hooksSource string
	//go:embed preload/reset.c
	resetSource string
	//go:embed preload/server.sh
	serverScript string
)

// A server is a private cluster. It implements sqlhost.Store and sqlhost.Dialect.
type server struct {
	sqlhost.Server
	version int
	sql     *sqltext.Reader
	admin   *client
	checker *backend // or nil
}

// Start starts a server, and runs the migration with the address of its database. Stop it when you don't need it any more.
func Start(migrate func(dsn string) error) (sqlhost.Store, error) {
	in, err := find()
	if err != nil {
		return nil, err
	}
	s := &server{version: in.version}
	program := sqlhost.Program{
		Name: name, Compiler: in.compiler, Hooks: hooksSource, Socket: socketName, IsReady: s.isReady,
		Script: serverScript, Arguments: append([]string{in.bin}, settings(in.version)...),
	}
	if err := s.Start(s, program, func() error { return s.prepare(migrate) }); err != nil {
		return nil, err
	}
	return s, nil
}

// settings are the server's. It does nothing by itself, because that would not repeat.
func settings(version int) (arguments []string) {
	all := []string{
		"listen_addresses=", fmt.Sprint("port=", port), fmt.Sprint("max_connections=", sqlhost.Slots+8), "restart_after_crash=off",
		"fsync=off", "full_page_writes=off", "wal_level=minimal", "max_wal_senders=0", "max_wal_size=1GB",
		"shared_buffers=32MB", "dynamic_shared_memory_type=mmap", "update_process_title=off", "jit=off",
		"timezone=UTC", "log_checkpoints=off", "max_prepared_transactions=0",
		"autovacuum=off", "checkpoint_timeout=1d", "bgwriter_lru_maxpages=0", "synchronize_seqscans=off",
		"max_parallel_workers=0", "max_parallel_workers_per_gather=0", "max_parallel_maintenance_workers=0",
		"max_logical_replication_workers=0", "log_startup_progress_interval=0",
	}
	if version >= 18 {
		all = append(all, "io_method=sync")
	}
	for _, setting := range all {
		arguments = append(arguments, "-c", setting)
	}
	return arguments
}

func (s *server) isReady() bool {
	state, _ := os.ReadFile(s.Home("data/postmaster.pid")) // then it is not
	return strings.Contains(string(state), "\nready")
}

func (s *server) Product() string { return fmt.Sprint("PostgreSQL ", s.version) }

func (*server) Port() int { return port }

func (*server) Hint() string { return "It has no TLS, so the clients need sslmode=disable or prefer." }

func (s *server) Converse() config.Conversation { return wire.NewConversation(s.sql) }

func (*server) StartUp(*sqlhost.Host) {}

// Farewell is that of a fast shutdown.
func (*server) Farewell() []byte {
	return wire.NewFatal("57P01", "terminating connection due to administrator command")
}

func (s *server) End(backends []*sqlhost.Backend) {
	if s.checker != nil {
		backends = append([]*sqlhost.Backend{s.checker.Backend}, backends...)
	}
	s.checker = nil
	end(backends...)
}

func (s *server) Close() {
	if s.checker != nil {
		s.checker.Close()
	}
	if s.admin != nil {
		s.admin.conn.Close()
	}
	s.checker, s.admin = nil, nil
}
