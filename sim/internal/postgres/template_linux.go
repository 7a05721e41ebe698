package postgres

import (
	"errors"
	"fmt"
	"os"

	"driftlock/internal/model/date"
	"driftlock/sim/internal/postgres/wire"
)

// This file runs the migrations, and brings the database back to their result before each run.
//
// To copy a template takes as long as several runs. So that is done only after a run that has changed more than rows.
// Otherwise the tables that have pages are truncated and filled again. DELETE would leave the next run's rows in other
// places, and so in another order.

// bookkeeping adds the schema driftlock to a migrated database. Its function reset reports whether it was enough.
const bookkeeping = `
CREATE SCHEMA driftlock;
CREATE SEQUENCE driftlock.changed; -- unlike a row, it outlasts a rollback
CREATE VIEW driftlock.relations AS SELECT oid::regclass AS name, relkind FROM pg_class
	WHERE relnamespace::regnamespace::text !~ '^(pg_|information_schema$|driftlock$)';

DO $prepare$ DECLARE
	r record; columns text; has_rows boolean; state text; refill text := ''; tables text;
BEGIN
	SET LOCAL search_path = pg_catalog;
	FOR r IN SELECT name FROM driftlock.relations WHERE relkind = 'r' ORDER BY name::text LOOP
		EXECUTE format('SELECT EXISTS (SELECT FROM ONLY %s)', r.name) INTO has_rows;
		CONTINUE WHEN NOT has_rows;
		SELECT string_agg(quote_ident(attname), ', ') INTO columns FROM pg_attribute
			WHERE attrelid = r.name AND attnum > 0 AND NOT attisdropped AND attgenerated = '';
		EXECUTE format('CREATE TABLE driftlock.rows_%s AS SELECT %s FROM ONLY %s', r.name::oid, columns, r.name);
		refill := refill || format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE TABLE driftlock.rows_%s;', r.name, columns, r.name::oid);
	END LOOP;
	FOR r IN SELECT name FROM driftlock.relations WHERE relkind = 'S' LOOP
		EXECUTE format('SELECT last_value || '', '' || is_called FROM %s', r.name) INTO state;
		refill := refill || format('PERFORM setval(%L, %s);', r.name, state);
	END LOOP;
	EXECUTE format('CREATE FUNCTION driftlock.reset(every boolean) RETURNS boolean LANGUAGE plpgsql AS %L', $reset$ BEGIN
		IF (SELECT is_called FROM driftlock.changed) THEN RETURN false; END IF;
		EXECUTE (SELECT coalesce('TRUNCATE ' || string_agg(name::text, ', ') || ' CASCADE', '') FROM driftlock.relations
			WHERE relkind = 'r' AND (every OR pg_relation_size(name) > 0));
	$reset$ || refill || 'RETURN true; END');
END $prepare$;

CREATE FUNCTION driftlock.note_change() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
	IF tg_event = 'sql_drop' THEN
		PERFORM nextval('driftlock.changed') FROM pg_event_trigger_dropped_objects() WHERE NOT is_temporary;
	ELSE
		PERFORM nextval('driftlock.changed') FROM pg_event_trigger_ddl_commands() WHERE schema_name IS DISTINCT FROM 'pg_temp';
	END IF;
END $$;
CREATE EVENT TRIGGER driftlock_dropped ON sql_drop EXECUTE FUNCTION driftlock.note_change();
CREATE EVENT TRIGGER driftlock_changed ON ddl_command_end EXECUTE FUNCTION driftlock.note_change();
ALTER EVENT TRIGGER driftlock_dropped ENABLE ALWAYS;
ALTER EVENT TRIGGER driftlock_changed ENABLE ALWAYS`

// definitions returns the code that the server may run without a client having sent its text.
const definitions = `SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef UNION ALL
	SELECT prosrc FROM pg_proc WHERE pronamespace::regnamespace::text !~ '^(pg_|information_schema$|driftlock$)'`

const (
	// terminateAll leaves the database to the simulator, whatever the migration has left open.
	terminateAll = `DO $$ BEGIN
		WHILE EXISTS (SELECT FROM pg_stat_activity WHERE datname = 'app') LOOP
			PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'app';
			PERFORM pg_sleep(0.002), pg_stat_clear_snapshot();
		END LOOP; END $$`

	// copySettings copies those of ALTER DATABASE, which a template does not pass on.
	copySettings = `INSERT INTO pg_db_role_setting SELECT (SELECT oid FROM pg_database WHERE datname = 'app'), setrole, setconfig
		FROM pg_db_role_setting WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = 'migrated')`

	// vacuumCatalog removes what TRUNCATE leaves there.
	vacuumCatalog = "VACUUM pg_class, pg_attribute, pg_type, pg_depend, pg_index"
)

// administer executes statements in another database, in real time.
func (s *Server) administer(statements ...string) error {
	return execAt(s.socket(), "postgres", statements...)
}

// migrate makes the template. The migration has a clock that stands still and seeded randomness, so the rows that it
// inserts are the same in each process.
func (s *Server) migrate(migrate func(dsn string) error) error {
	if err := s.administer("CREATE DATABASE app"); err != nil {
		return err
	}
	s.memory.setClocks(date.Usual, 0)
	s.memory.next = migration
	if err := os.Symlink(s.socket(), s.path(socketName)); err != nil {
		return err
	}
	if err := migrate(dsnOf(s.root)); err != nil {
		return fmt.Errorf("the migration has failed: %w", err)
	}
	if err := os.Remove(s.path(socketName)); err != nil { // its pool may still try to connect
		return err
	}
	s.memory.next = realBackend
	if err := s.administer(terminateAll); err != nil {
		return err
	}
	if err := execAt(s.socket(), database, "SET session_replication_role = replica", bookkeeping, "VACUUM FREEZE"); err != nil {
		return fmt.Errorf("the result of the migration cannot be saved: %w", err)
	}
	if err := s.administer("ALTER DATABASE app RENAME TO migrated"); err != nil {
		return err
	}
	if err := s.copyTemplate(); err != nil {
		return err
	}
	rows, err := s.own(resetSlot, definitions)
	for _, row := range rows {
		s.neverPools = s.neverPools || lastingState.MatchString(row[0])
		s.alwaysCopies = s.alwaysCopies || maintenance.MatchString(row[0])
	}
	return err
}

func (s *Server) copyTemplate() error {
	s.endBackends()
	s.changed = false
	if err := s.administer("DROP DATABASE IF EXISTS app", "CREATE DATABASE app TEMPLATE migrated STRATEGY file_copy", copySettings); err != nil {
		return err
	}
	_, err := s.own(resetSlot, "SELECT driftlock.reset(true)")        // the planner tells a truncated table from an empty one
	if _, refused := errors.AsType[*wire.ServerError](err); refused { // as rows are by a constraint that is NOT VALID
		s.alwaysCopies = true
		return nil
	}
	return err
}

// reset is called before each run.
func (s *Server) reset() error {
	const tidyEvery = 100
	s.memory.setClocks(date.Usual, 0)
	if s.runs++; s.runs%tidyEvery == 0 {
		if _, err := s.own(resetSlot, vacuumCatalog); err != nil {
			return err
		}
		if err := s.administer("CHECKPOINT"); err != nil { // it removes the files of truncated tables
			return err
		}
	}
	if !s.changed && !s.alwaysCopies {
		if rows, err := s.own(resetSlot, "SELECT driftlock.reset(false)"); err == nil && rows[0][0] == "t" {
			return nil
		}
	}
	return s.copyTemplate()
}

// ownSettings returns those of one of the simulator's backends. The first fires no triggers, and the second only reads.
func ownSettings(n int) wire.Settings {
	settings := wire.Settings{"user": role, "database": database}
	for _, timeout := range []string{"statement", "lock", "idle_session", "idle_in_transaction_session"} {
		settings[timeout+"_timeout"] = "0" // whatever the migration has set
	}
	if n == resetSlot {
		settings["session_replication_role"] = "replica"
	} else {
		settings["default_transaction_read_only"] = "on"
	}
	return settings
}

// own executes a query in one of the simulator's backends.
func (s *Server) own(n int, sql string) (rows [][]string, err error) {
	if b := s.backends[n]; b == nil || !b.isIdle() {
		b.end()
		if s.backends[n], err = s.connect(n, ownSettings(n)); err != nil {
			return nil, err
		}
	}
	s.backends[n].signals.Store(0) // a client may have terminated all other sessions
	s.backends[n].random = 0
	s.lastSQL.Store(&sql)
	return s.backends[n].query(sql)
}
