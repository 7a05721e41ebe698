package mysql

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// selfTest shows that preload/hooks.c controls the server, whose insides it relies on.
func (s *server) selfTest() error {
	const patience = 30 * time.Second
	watchdog := time.AfterFunc(patience, s.Kill) // a thread that is not controlled waits for real
	err := s.testControl()
	if !watchdog.Stop() {
		return fmt.Errorf("its threads do not take turns (%w)", err)
	}
	return err
}

func (s *server) testControl() error {
	s.Memory.Clocks = sqlhost.StartedAt(arith.UsualDate)
	if s.isOracle {
		b, err := s.AwaitHelper(s.admin.socket)
		if err != nil {
			return fmt.Errorf("it has no thread ib_srv_lock_to: %w", err)
		}
		s.judge = &judge{Backend: b}
	}
	s.admin.exec("CREATE DATABASE probe; CREATE TABLE probe.t (id INT PRIMARY KEY) ENGINE = InnoDB")
	var backends []*sqlhost.Backend
	var clients []*client
	for slot := range 2 {
		c, b, err := s.openProbe(slot, "probe")
		if err != nil {
			s.End(backends)
			return err
		}
		clients, backends = append(clients, c), append(backends, b)
	}
	err := errors.Join(testValues(clients), testWaits(clients[0], clients[1], backends[1]))
	s.End(backends)
	s.admin.exec("DROP DATABASE probe")
	return errors.Join(err, s.admin.err)
}

// testValues is given the clients of the first slots, which have the same seed.
func testValues(clients []*client) error {
	var first string
	for slot, c := range clients {
		rows, err := c.query("SELECT UNIX_TIMESTAMP(), CONNECTION_ID(), UUID(), HEX(RANDOM_BYTES(4))")
		if err != nil {
			return err
		}
		now, id, random := rows[0][0], rows[0][1], strings.Join(rows[0][2:], " ")
		switch {
		case now != fmt.Sprint(arith.UsualDate.Unix()):
			return errors.New("its sessions do not read the simulated clock")
		case id != fmt.Sprint(sqlhost.FirstID+slot):
			return errors.New("the IDs of its connections cannot be set")
		case slot > 0 && random != first:
			return errors.New("UUID() or RANDOM_BYTES() do not follow the seed")
		}
		first = random
	}
	return nil
}

func testWaits(holder, waiter *client, waiting *sqlhost.Backend) error {
	for _, lock := range []struct{ take, free string }{
		{"DO GET_LOCK('a', 1)", "DO RELEASE_LOCK('a')"},
		{"BEGIN; REPLACE INTO t VALUES (1)", "COMMIT"},
	} {
		if err := holder.exec(lock.take); err != nil {
			return err
		}
		if err := waiter.exec(lock.take); !errors.Is(err, sqlhost.ErrWaits) || waiting.IsWoken() {
			return fmt.Errorf("%q does not wait in simulated time", lock.take)
		}
		if err := holder.exec(lock.free); err != nil || !waiting.IsWoken() {
			return fmt.Errorf("%q does not wake a session that waits", lock.free)
		}
		if _, err := waiter.await(); err != nil {
			return err
		}
	}
	if err := waiter.exec("DO SLEEP(1)"); !errors.Is(err, sqlhost.ErrWaits) || waiting.Wake != int64(time.Second) {
		return errors.New("SLEEP() does not take simulated time")
	}
	return nil
}
