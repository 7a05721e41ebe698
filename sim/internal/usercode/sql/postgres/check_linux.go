package postgres

import (
	"errors"
	"fmt"
	"regexp"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// This file answers the queries of checks. Those of one run share a backend, which clients don't see.

// setsForGood matches SQL that DISCARD ALL does not undo: a custom setting that has been set is empty instead of NULL.
var setsForGood = regexp.MustCompile(`(?i)\b(set_config\b|SET\s[^=]*\.|LOAD\b)`)

func (s *server) Check(sql string) ([][]string, error) {
	rows, err := s.check(sql)
	if refusal, ok := errors.AsType[*wire.ServerError](err); ok && refusal.IsOfComputer() {
		err = fmt.Errorf("%w: %w", sqlhost.ErrComputer, err)
	}
	return rows, err
}

func (s *server) check(sql string) (rows [][]string, err error) {
	if s.checker == nil {
		started, err := s.Connect(sqlhost.CheckSlot, 0, 0)
		if err != nil {
			return nil, err
		}
		settings := ownSettings(database)
		settings["default_transaction_read_only"] = "on"
		s.checker, _ = logIn(started, settings)
	}
	if err = s.checker.seed(0); err == nil {
		rows, err = s.checker.query(sql)
	}
	if setsForGood.MatchString(sql) || !s.checker.discard() {
		end(s.checker.Backend)
		s.checker = nil
	}
	return rows, err
}
