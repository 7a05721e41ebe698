package mysql

import (
	"fmt"
	"slices"
)

// This file decides which database a connection gets. A name that exists is kept. What another name means depends on the migration:
//
//   - If it has made tables without naming a database, the name means that database, as any name does in PostgreSQL.
//   - If it has made nothing, the database is created, as the setup of a container would have done.
//   - If it has created its databases, the server refuses the name.

// databases returns the names of all that exist now, but the server's own.
func (s *server) databases() []string {
	if !s.run.mayAlter && s.saved != nil {
		return s.saved.databases
	}
	return s.admin.databases()
}

// databaseFor returns the name with which a client logs in that has asked for one.
func (s *server) databaseFor(asked string) (string, error) {
	if !slices.Contains(s.saved.databases, asked) && slices.Contains(s.databases(), asked) {
		s.run.usesOwnDatabase = true
	}
	if asked == "" || slices.Contains(systemDatabases, asked) || slices.Contains(s.databases(), asked) {
		return asked, nil
	}
	switch {
	case len(s.saved.databases) == 0:
		s.run.mayAlter = true
		s.admin.try("CREATE DATABASE " + quoted(asked)) // or the login fails
		return asked, nil
	case !slices.Contains(s.saved.databases, defaultDatabase):
		return asked, nil
	case s.alias != "" && s.alias != asked:
		return "", fmt.Errorf("the clients use the databases %q and %q, and the migration has made tables without naming one: "+
			"begin its parts with CREATE DATABASE and USE", s.alias, asked)
	}
	s.alias = asked
	return defaultDatabase, nil
}

// databaseOfChecks returns "" if the query of a check must name its databases.
func (s *server) databaseOfChecks() string {
	switch all := s.databases(); {
	case slices.Contains(all, defaultDatabase) && !s.run.usesOwnDatabase:
		return defaultDatabase
	case len(all) == 1:
		return all[0]
	}
	return ""
}
