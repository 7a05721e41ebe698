package postgres

import (
	"errors"
	"fmt"
	"path/filepath"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file runs the migration, and brings the database back to its result before each run. See preload/reset.c.

// ownSettings returns those of one of the simulator's sessions. They override what a migration may have set.
func ownSettings(database string) wire.Settings {
	settings := wire.Settings{"user": role, "database": database, "default_transaction_isolation": "read committed"}
	for _, timeout := range []string{"statement", "lock", "idle_session", "idle_in_transaction_session"} {
		settings[timeout+"_timeout"] = "0"
	}
	return settings
}

// openAdmin opens the session that saves and restores the database. It runs in real time, and clients don't see it.
func (s *server) openAdmin() error {
	s.Memory.Next = sqlhost.AdminBackend
	defer func() { s.Memory.Next = sqlhost.RealBackend }()
	conn, err := sqlhost.Dial(s.Socket())
	if err != nil {
		return err
	}
	s.admin = &client{conn: conn}
	if err := s.admin.exchange(ownSettings("postgres").Packet()); err != nil {
		return err
	}
	statements := []string{"CREATE DATABASE " + database}
	for _, name := range []string{"save", "restore", "recover"} {
		statements = append(statements, fmt.Sprintf("CREATE FUNCTION driftlock_%s() RETURNS void LANGUAGE c AS '%s'", name, s.Path("reset.so")))
	}
	return s.admin.exec(statements...)
}

// administer calls a function of preload/reset.c.
func (s *server) administer(function string) error {
	err := s.admin.exec("SELECT public.driftlock_" + function + "()")
	if refusal, ok := errors.AsType[*wire.ServerError](err); err != nil && (!ok || refusal.Severity != "ERROR") {
		return fmt.Errorf("%w: %w", sqlhost.ErrDied, err)
	}
	return err
}

// opaqueNames lists what the migration has made that touches tables of its own accord. See sqltext.Opacity.
const opaqueNames = `SET statement_timeout = 0; SET search_path = pg_catalog;
	SELECT proname, 'called' FROM pg_proc WHERE oid >= 16384 AND provolatile <> 'i'
		AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'))
	UNION SELECT relname, 'read' FROM pg_class WHERE oid >= 16384 AND (relkind = 'v' OR oid IN (SELECT inhrelid FROM pg_inherits))
	UNION SELECT relname, 'written' FROM pg_class WHERE oid >= 16384 AND (relhasrules
		OR oid IN (SELECT tgrelid FROM pg_trigger WHERE NOT tgisinternal)
		OR oid IN (SELECT confrelid FROM pg_constraint WHERE confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd')))`

// prepare runs the migration, and saves its result.
func (s *server) prepare(migrate func(dsn string) error) error {
	if err := s.Compile(resetSource, "reset.so"); err != nil {
		return err
	}
	if err := s.openAdmin(); err != nil {
		return err
	}
	if err := s.Migrate(func(socket string) error { return migrate(dsnOf(filepath.Dir(socket))) }); err != nil {
		return err
	}
	// The first session after a change of the catalogs writes a cache, which each run would otherwise have to.
	opaque, err := execAt(s.Socket(), opaqueNames)
	if err != nil {
		return fmt.Errorf("the migration has left no database that clients can use: %w", err)
	}
	s.sql = sqltext.NewReader(sqltext.PostgreSQL, opaque)
	s.Memory.Next = sqlhost.RealBackend
	if err := s.administer("save"); err != nil {
		return fmt.Errorf("the result of the migration cannot be saved: %w", err)
	}
	return nil
}

func (s *server) Reset() error { return s.administer("restore") }

func (s *server) Recover() error { return s.administer("recover") }
