package postgres

import (
	"errors"
	"fmt"
	"regexp"

	"driftlock/sim/internal/postgres/wire"
	"driftlock/sim/internal/supervision"
)

// This file answers the queries of checks. Those of one run share a backend, which clients don't see.

// setsForGood matches SQL that DISCARD ALL does not undo: a custom setting that has been set is empty instead of NULL.
var setsForGood = regexp.MustCompile(`(?i)\b(set_config\b|SET\s[^=]*\.|LOAD\b)`)

// Query returns the rows that are committed. It leaves nothing behind in its session, such as an advisory lock.
func (s *Server) Query(host supervision.StoreState, sql string) (rows [][]string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil && host.Down { // its program could not tell of a crash
		s.recoverFromCrash()
	}
	if s.failure != nil {
		return nil, nil // the run fails by that
	}
	defer func(before clocks) { s.memory.clocks = before }(s.memory.clocks)
	s.memory.setWall(host.Now)
	rows, err = s.check(sql)
	if refusal, ok := errors.AsType[*wire.ServerError](err); ok && refusal.IsOfComputer() {
		err = fmt.Errorf("%w: %w", errComputer, err)
	}
	if errors.Is(err, errDied) || errors.Is(err, errComputer) {
		s.fail(err)
		return nil, nil
	}
	return rows, err
}

func (s *Server) check(sql string) (rows [][]string, err error) {
	if s.checker == nil {
		settings := ownSettings(database)
		settings["default_transaction_read_only"] = "on"
		if s.checker, _, err = s.connect(checkSlot, firstPID+checkSlot, 0, settings); err != nil {
			return nil, err
		}
	}
	s.lastSQL.Store(&sql)
	if err = s.checker.seed(0); err == nil {
		rows, err = s.checker.query(sql)
	}
	if setsForGood.MatchString(sql) || !s.checker.discard() {
		end(s.checker)
		s.checker = nil
	}
	return rows, err
}
