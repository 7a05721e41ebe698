package mysql

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/sql/mysql/wire"
)

// This file reads the definitions of all databases and what is in them, and brings them back.

var systemDatabases = []string{"mysql", "information_schema", "performance_schema", "sys"}

// isOurs ends a condition on the name of a database.
var isOurs = " NOT IN ('" + strings.Join(systemDatabases, "', '") + "')"

// An objectName is that of a database, or of something in one.
type objectName struct {
	kind           string // as in CREATE and DROP
	database, name string
}

func (n objectName) String() string {
	if n.kind == "DATABASE" {
		return quoted(n.database)
	}
	return quoted(n.database, n.name)
}

// An object is a name with its definition.
type object struct {
	objectName
	table    string // of a trigger
	place    string // of a trigger: its event, and its number among those for that event
	settings string // the statement that must come before create
	create   string

	// shown is create as the server shows it once it has executed that, which is not always the same.
	shown string
}

func (a *admin) databases() (names []string) {
	for _, row := range a.query("SELECT schema_name FROM information_schema.schemata WHERE schema_name" + isOurs + " ORDER BY 1") {
		names = append(names, row[0])
	}
	return names
}

// objectNames lists each kind before those that need it.
var objectNames = `
	SELECT 'DATABASE', schema_name, '', '', '' FROM information_schema.schemata WHERE schema_name` + isOurs + ` ORDER BY 2;
	SELECT IF(table_type = 'VIEW', 'VIEW', 'TABLE'), table_schema, table_name, '', '' FROM information_schema.tables
		WHERE table_schema` + isOurs + ` AND table_type <> 'TEMPORARY' ORDER BY table_type <> 'SEQUENCE', 1, 2, 3;
	SELECT routine_type, routine_schema, routine_name, '', '' FROM information_schema.routines
		WHERE routine_schema` + isOurs + ` ORDER BY 1, 2, 3;
	SELECT 'TRIGGER', trigger_schema, trigger_name, event_object_table, CONCAT(event_manipulation, action_order)
		FROM information_schema.triggers WHERE trigger_schema` + isOurs + ` ORDER BY action_order, 2, 3;
	SELECT 'EVENT', event_schema, event_name, '', '' FROM information_schema.events ORDER BY 2, 3`

// nextID is no part of a definition: it changes with the rows.
var nextID = regexp.MustCompile(`(?m)^(\) ENGINE=\w+) AUTO_INCREMENT=\d+`)

// schema returns all objects.
func (a *admin) schema() (all []*object) {
	for _, row := range a.query(objectNames) {
		o := &object{objectName: objectName{row[0], row[1], row[2]}, table: row[3], place: row[4]}
		a.define(o)
		all = append(all, o)
	}
	return all
}

// define asks the server for the definition of an object.
func (a *admin) define(o *object) {
	rows := a.query("SHOW CREATE " + o.kind + " " + o.String())
	if len(rows) == 0 {
		return
	}
	settings := func(mode, collation string) string {
		return "SET sql_mode = " + literal(mode) + ", collation_connection = " + literal(collation)
	}
	switch row := rows[0]; o.kind {
	case "DATABASE", "TABLE":
		o.create = nextID.ReplaceAllString(row[1], "$1")
	case "VIEW":
		o.settings, o.create = settings("", row[3]), row[1]
	case "EVENT":
		o.settings, o.create = settings(row[1], row[5]), row[3]
	default:
		o.settings, o.create = settings(row[1], row[4]), row[2]
	}
	o.shown = o.create
}

func (a *admin) drop(o *object) {
	const noDatabase = 1049
	refusal := a.try("DROP " + o.kind + " IF EXISTS " + o.String())
	if e, ok := errors.AsType[*wire.ServerError](refusal); ok && e.Code != noDatabase {
		a.err = refusal
	}
}

// create makes objects that are missing. One may need another that comes after it, as a view may.
func (a *admin) create(objects []*object) {
	for len(objects) > 0 && a.err == nil {
		var refusal error
		left := slices.DeleteFunc(slices.Clone(objects), func(o *object) bool {
			err := a.tryToCreate(o)
			if err != nil {
				refusal = err
			}
			return err == nil
		})
		if len(left) == len(objects) {
			a.err = refusal
		}
		objects = left
	}
}

func (a *admin) tryToCreate(o *object) (refusal error) {
	if o.kind != "DATABASE" {
		a.exec("USE " + quoted(o.database) + ";" + o.settings)
	}
	refusal = a.try(o.create)
	a.exec(adminSettings)
	if refusal == nil {
		made := *o
		a.define(&made)
		o.shown = made.shown
	}
	return refusal
}

// restoreSchema drops what differs from the saved objects, and returns those that it has made anew.
func (a *admin) restoreSchema(saved []*object) (made []*object) {
	wanted := map[objectName]*object{}
	for _, o := range saved {
		wanted[o.objectName] = o
	}
	present := map[objectName]bool{}
	for hasDropped := true; hasDropped && a.err == nil; { // a drop takes other objects along, and moves triggers up
		clear(present)
		hasDropped = false
		for _, o := range slices.Backward(a.schema()) {
			if w := wanted[o.objectName]; w != nil && w.shown == o.shown && w.settings == o.settings && w.place == o.place {
				present[o.objectName] = true
			} else {
				a.drop(o)
				hasDropped = true
			}
		}
	}
	made = slices.DeleteFunc(slices.Clone(saved), func(o *object) bool { return present[o.objectName] })
	a.create(made)
	return made
}

// opaqueNames lists what touches tables of its own accord. See sqltext.Opacity.
var opaqueNames = `
	SELECT routine_name, 'called' FROM information_schema.routines WHERE routine_schema` + isOurs + `;
	SELECT table_name, 'read' FROM information_schema.views WHERE table_schema` + isOurs + `;
	SELECT event_object_table, 'written' FROM information_schema.triggers WHERE trigger_schema` + isOurs + `;
	SELECT referenced_table_name, 'written' FROM information_schema.referential_constraints
		WHERE update_rule NOT IN ('RESTRICT', 'NO ACTION') OR delete_rule NOT IN ('RESTRICT', 'NO ACTION')`
