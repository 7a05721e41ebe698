package mysql

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file saves the rows of tables, and brings them back. A table is always emptied and filled anew, so that its pages
// have no trace of earlier runs: deleted rows that stay there would take part in locking.

// A table is one that the migration has made.
type table struct {
	*object
	filledAt time.Time // on the server's clock; no other table and no run has that time
	fill     string    // the statement that inserts its rows, or ""
	nextID   string    // its AUTO_INCREMENT, if that does not follow from its rows
	triggers []*object // that fill would fire

	// state is what the server says about the table while nothing has written to it. It shows all writes only if isTracked.
	state     string
	isTracked bool
	isPlain   bool // it is no sequence and keeps no history, so it can be truncated
	inMemory  bool
}

// restoredAt returns the time at which the nth table is filled.
func restoredAt(n int) time.Time { return time.Date(1971, time.January, 1, 0, 0, n, 0, time.UTC) }

// A tableStatus is what the server says about a table.
type tableStatus struct{ kind, engine, nextID, state string }

// statuses returns those of all tables. InnoDB notes the time of each commit that has changed a table, however it has.
func (a *admin) statuses() map[objectName]tableStatus {
	all := map[objectName]tableStatus{}
	for _, row := range a.query(`SELECT table_schema, table_name, table_type, engine, auto_increment, update_time, table_rows
		FROM information_schema.tables WHERE table_schema` + isOurs + " AND table_type <> 'VIEW'") {
		all[objectName{"TABLE", row[0], row[1]}] = tableStatus{row[2], row[3], row[4], strings.Join(row[4:], " ")}
	}
	return all
}

// saveTables copies the rows of each table to a temporary table of the admin, which no other session sees.
func (a *admin) saveTables(schema []*object) (tables []*table) {
	columns := map[objectName][]string{}
	for _, row := range a.query(`SELECT table_schema, table_name, column_name FROM information_schema.columns
		WHERE table_schema` + isOurs + " AND COALESCE(generation_expression, '') = '' ORDER BY ordinal_position") {
		name := objectName{"TABLE", row[0], row[1]}
		columns[name] = append(columns[name], quoted(row[2]))
	}
	statuses := a.statuses()
	for _, o := range schema {
		if o.kind != "TABLE" {
			continue
		}
		status := statuses[o.objectName]
		t := &table{object: o, filledAt: restoredAt(len(tables) + 1), nextID: status.nextID}
		t.isPlain, t.inMemory = status.kind == "BASE TABLE", status.engine == "MEMORY"
		t.isTracked = t.isPlain && status.engine == "InnoDB"
		if a.value("SELECT 1 FROM "+o.String()+" LIMIT 1") != "" {
			copied, list := fmt.Sprint("mysql.driftlock_", len(tables)), strings.Join(columns[o.objectName], ", ")
			a.exec(fmt.Sprintf("CREATE TEMPORARY TABLE %s AS SELECT %s FROM %s", copied, list, o))
			t.fill = fmt.Sprintf("INSERT INTO %[1]s (%[2]s) SELECT %[2]s FROM %[3]s", o, list, copied)
			t.triggers = slices.DeleteFunc(slices.Clone(schema), func(trigger *object) bool {
				return !t.has(trigger) || !strings.HasPrefix(trigger.place, "INSERT")
			})
		}
		tables = append(tables, t)
	}
	return tables
}

func (t *table) has(trigger *object) bool {
	return trigger.database == t.database && trigger.table == t.name
}

// restoreRows brings back those of a table whose definition is as it was saved.
func (s *server) restoreRows(t *table) {
	a := s.admin
	defer s.setWall(t.filledAt)()
	if t.isPlain {
		a.exec("TRUNCATE " + t.String())
	} else {
		a.drop(t.object)
		a.create(slices.DeleteFunc(slices.Clone(s.saved.schema), func(o *object) bool { return o != t.object && !t.has(o) }))
	}
	if t.fill != "" {
		for _, trigger := range t.triggers {
			a.drop(trigger)
		}
		a.exec(t.fill)
		a.create(t.triggers)
	}
	if t.nextID != "" && t.nextID != "NULL" {
		a.exec("ALTER TABLE " + t.String() + " AUTO_INCREMENT = " + t.nextID)
	}
}
