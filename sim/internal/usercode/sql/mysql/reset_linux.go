package mysql

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/usercode/sql/sqlhost"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file saves the result of the migration, and brings it back before each run. It looks only at what the run's statements
// may have changed: the tables that they name, or what the server says if they may have touched more.

// saved is the result of the migration.
type saved struct {
	databases   []string
	schema      []*object
	tables      []*table
	variables   map[string]string
	system      string // see admin.systemState
	setsGlobals bool   // a trigger or a function may
}

// changes are what the statements of a run may have changed.
type changes struct {
	tables     callinfo.Tables
	mayWrite   bool // other tables too
	mayAlter   bool // anything
	hasStarted bool // the host's program

	usesOwnDatabase bool // a client has logged in to one that the run has created, so a check must say which it means
}

// rowVerbs begin statements that change only rows, even if they fire triggers or call functions.
var rowVerbs = []string{"select", "with", "insert", "replace", "update", "delete", "do", "load", "lock", "unlock", "kill"}

func (c *changes) note(s *sqltext.Statement) {
	for _, part := range s.Parts {
		c.tables = c.tables.With(part.Writes)
		c.mayWrite = c.mayWrite || !part.IsKnown
		c.mayAlter = c.mayAlter || !part.IsKnown && !slices.Contains(rowVerbs, part.Verb)
	}
}

var mentionsGlobal = regexp.MustCompile(`(?i)\b(global|persist)\b`)

// save is given the tables that the database mysql had before the migration.
func (s *server) save(systemTables []string) error {
	a := s.admin
	a.exec("SET GLOBAL event_scheduler = OFF") // it would run in real time
	s.endMigration()
	if !slices.Equal(a.systemTables(), systemTables) && a.err == nil {
		return errors.New("it has made tables in the server's own database mysql: use another database")
	}
	if !s.isOracle && a.value("SELECT @@global.max_statement_time > 0") == "1" {
		return errors.New(noStatementTime)
	}
	schema := a.schema()
	if !slices.ContainsFunc(schema, func(o *object) bool { return o.database == defaultDatabase && o.kind != "DATABASE" }) {
		a.exec("DROP DATABASE IF EXISTS " + defaultDatabase)
		schema = slices.DeleteFunc(schema, func(o *object) bool { return o.database == defaultDatabase })
	}
	s.sql = sqltext.NewReader(sqltext.MySQL, a.query(opaqueNames))
	s.saved = &saved{databases: a.databases(), schema: schema, variables: a.variables(), system: a.systemState()}
	s.saved.tables = a.saveTables(schema)
	s.saved.setsGlobals = slices.ContainsFunc(schema, func(o *object) bool {
		return o.kind != "TABLE" && mentionsGlobal.MatchString(o.create)
	})
	s.restoreFirst()
	return a.err
}

// endMigration ends the sessions that the migration has left open.
func (s *server) endMigration() {
	const sessions = "SELECT id FROM information_schema.processlist WHERE host = 'localhost' AND id NOT IN (%s, %s)"
	others := fmt.Sprintf(sessions, s.admin.id, s.pin.id)
	for id := s.admin.value(others); id != ""; id = s.admin.value(others) {
		s.admin.try("KILL " + id)
		time.Sleep(time.Millisecond)
	}
}

// restoreFirst makes all tables anew, so that the first run starts as all others do.
func (s *server) restoreFirst() {
	a := s.admin
	nextIDs := map[*table]string{}
	for _, t := range s.saved.tables {
		a.drop(t.object)
		nextIDs[t], t.nextID = t.nextID, ""
	}
	a.restoreSchema(s.saved.schema)
	for _, t := range s.saved.tables {
		if t.fill != "" {
			s.restoreRows(t)
		}
	}
	statuses := a.statuses()
	for _, t := range s.saved.tables {
		if statuses[t.objectName].nextID != nextIDs[t] {
			t.nextID = nextIDs[t]
			s.restoreRows(t)
		}
	}
	statuses = a.statuses()
	for _, t := range s.saved.tables {
		t.state = statuses[t.objectName].state
	}
}

func (s *server) Reset() error {
	a, run := s.admin, s.run
	s.run, s.alias = changes{}, ""
	written := slices.DeleteFunc(run.tables.Names(), func(name string) bool { return name == callinfo.Locks })
	isSaved := func(name string) bool {
		return slices.ContainsFunc(s.saved.tables, func(t *table) bool { return strings.ToLower(t.name) == name })
	}
	run.mayAlter = run.mayAlter || run.mayWrite && s.saved.setsGlobals
	run.mayAlter = run.mayAlter || slices.ContainsFunc(written, func(name string) bool { return !isSaved(name) })

	var made []*object
	if run.mayAlter {
		a.restoreVariables(s.saved.variables)
		a.rollBackPrepared()
		if a.systemState() != s.saved.system && a.err == nil {
			return errors.New("a run has changed accounts, privileges or tables of the server's own database mysql, " +
				"which cannot be undone: make accounts in the migration, and keep tables in another database")
		}
		made = a.restoreSchema(s.saved.schema)
	}
	var statuses map[objectName]tableStatus
	if run.mayWrite || run.mayAlter {
		statuses = a.statuses()
	}
	for _, t := range s.saved.tables {
		isNamed := slices.Contains(written, strings.ToLower(t.name)) || slices.Contains(made, t.object)
		hasChanged := statuses != nil && (!t.isTracked || statuses[t.objectName].state != t.state)
		if isNamed || hasChanged || !t.isPlain && len(written) > 0 { // the default of a column may use a sequence
			s.restoreRows(t)
		}
	}
	if a.err != nil {
		return fmt.Errorf("the result of the migration cannot be restored: %w", a.err)
	}
	return s.purge()
}

// purgeEvery is after how many runs MariaDB drops its undo logs. That takes a tenth of a second or more.
const purgeEvery = 200

// purge lets the server remove the old rows of earlier runs. MySQL slows down with those of its dictionary, and removes them in
// the background. MariaDB only grows. Its purge also visits rows that were inserted, and locks their tables meanwhile, so it
// must be over before the next run.
func (s *server) purge() error {
	s.resets++
	if !s.isOracle && s.resets%purgeEvery != 0 {
		return nil
	}
	if !s.isOracle {
		s.pin.exec("COMMIT")
		s.pin.exec("SET GLOBAL innodb_max_purge_lag_wait = 0")
	}
	return s.takeSnapshot()
}

// Recover forgets what the server keeps only in its memory.
func (s *server) Recover() error {
	if s.run.mayAlter || s.run.mayWrite && s.saved.setsGlobals {
		s.admin.restoreVariables(s.saved.variables)
	}
	for _, t := range s.saved.tables {
		if t.inMemory {
			s.admin.try("TRUNCATE " + t.String()) // the run may have dropped it
			s.run.mayWrite = true
		}
	}
	return s.admin.err
}

// setWall sets the clock of the admin, until the function that it returns is called.
func (s *server) setWall(now time.Time) (undo func()) {
	before := s.Memory.Clocks
	s.Memory.Clocks = sqlhost.StartedAt(now)
	return func() { s.Memory.Clocks = before }
}

func (a *admin) variables() map[string]string {
	all := map[string]string{}
	for _, row := range a.query("SHOW GLOBAL VARIABLES") {
		all[row[0]] = row[1]
	}
	return all
}

// restoreVariables undoes SET GLOBAL. Setting one variable may change another, so it looks again.
func (a *admin) restoreVariables(saved map[string]string) {
	const passes = 3
	for pass := 0; a.err == nil; pass++ {
		var changed []string
		for name, value := range a.variables() {
			if value != saved[name] {
				changed = append(changed, name)
			}
		}
		slices.Sort(changed)
		if len(changed) == 0 {
			return
		} else if pass == passes {
			a.err = fmt.Errorf("a run has changed the global variables %v, which cannot be set back", changed)
		}
		for _, name := range changed {
			value := saved[name]
			if _, err := strconv.ParseFloat(value, 64); err != nil {
				value = literal(value)
			}
			if a.try("SET GLOBAL "+name+" = "+value) != nil {
				a.try("SET GLOBAL " + name + " = DEFAULT") // or the next pass finds it
			}
		}
	}
}

// rollBackPrepared ends the XA transactions that have outlived their sessions.
func (a *admin) rollBackPrepared() {
	for _, row := range a.query("XA RECOVER") {
		format, id := row[0], row[3]
		length, _ := strconv.Atoi(row[1])                                                    // it is a number
		a.try(fmt.Sprintf("XA ROLLBACK X'%x', X'%x', %s", id[:length], id[length:], format)) // without writes, it reports an error
	}
}

func (a *admin) systemTables() (names []string) {
	for _, row := range a.query("SHOW TABLES FROM mysql") {
		if !strings.HasPrefix(row[0], "driftlock_") { // later versions of MariaDB list temporary tables too
			names = append(names, row[0])
		}
	}
	return names
}

var accountTable = regexp.MustCompile(`^(user|db|plugin|global_grants|\w*role\w*|\w+_priv)$`)

// systemState returns a text that changes with the accounts, and with the names of the server's own tables.
func (a *admin) systemState() string {
	names := a.systemTables()
	ofAccounts := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !accountTable.MatchString(name) })
	return fmt.Sprint(names, a.query("CHECKSUM TABLE "+strings.Join(ofAccounts, ", ")))
}
