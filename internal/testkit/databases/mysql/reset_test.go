package mysql

import (
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/simmysql"
)

const richSchema = `
CREATE DATABASE other; CREATE TABLE other.item (id INT PRIMARY KEY); INSERT INTO other.item VALUES (1);
CREATE DATABASE shop; USE shop;
CREATE TABLE parent (id INT AUTO_INCREMENT PRIMARY KEY, n INT, twice INT AS (2 * n) STORED, at TIMESTAMP DEFAULT NOW() ON UPDATE NOW());
CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, what VARCHAR(40) COLLATE utf8mb4_bin);
CREATE TABLE spare (id INT PRIMARY KEY, n INT); CREATE TABLE twin LIKE spare; CREATE TABLE blank (id INT AUTO_INCREMENT KEY) AUTO_INCREMENT = 50;
CREATE TABLE old (n INT) ENGINE = MyISAM;
CREATE TRIGGER b BEFORE INSERT ON parent FOR EACH ROW SET NEW.n = NEW.n + 1;
CREATE TRIGGER a BEFORE INSERT ON parent FOR EACH ROW BEGIN INSERT INTO audit (what) VALUES (CONCAT('é', NEW.n)); END;
CREATE VIEW z AS SELECT * FROM spare; CREATE VIEW y AS SELECT * FROM z;
CREATE FUNCTION bump() RETURNS INT DETERMINISTIC BEGIN UPDATE spare SET n = n + 1; UPDATE old SET n = n + 1; RETURN 1; END;
CREATE PROCEDURE anything(s TEXT) BEGIN SET @s = s; PREPARE s FROM @s; EXECUTE s; END;
INSERT INTO parent (n) VALUES (1), (2), (3); DELETE FROM parent WHERE id = 3;
INSERT INTO child VALUES (1), (2); INSERT INTO spare VALUES (1, 0); INSERT INTO twin VALUES (1, 9); INSERT INTO old VALUES (0);
/*M! CREATE SEQUENCE numbers */ /*!80000 DO 1 */;
CREATE TABLE numbered (n INT /*M! DEFAULT NEXTVAL(numbers) */);
CREATE USER reader`

// shows reads all that a change may have touched. It changes something itself, to show the triggers and the next IDs.
var shows = steps{
	"dial shop", "SELECT * FROM parent", "SELECT * FROM child", "SELECT * FROM y", "SELECT * FROM twin", "SELECT * FROM old",
	"SELECT * FROM other.item", "SHOW DATABASES", "SHOW FULL TABLES", "SHOW CREATE TABLE child", "SHOW CREATE TABLE audit", "SHOW CREATE DATABASE shop",
	"SELECT routine_name FROM information_schema.routines WHERE routine_schema = 'shop' ORDER BY 1",
	"SELECT @@sql_mode, @@innodb_lock_wait_timeout, @@autocommit, @@time_zone, @@character_set_server, @@read_only, IS_FREE_LOCK('a')",
	"INSERT INTO parent (n) VALUES (10)", "INSERT INTO blank VALUES ()", "SELECT MAX(id) FROM parent UNION ALL SELECT id FROM blank",
	"SELECT * FROM audit", "INSERT INTO numbered VALUES ()", "SELECT * FROM numbered",
}

func TestEachRunStartsAlike(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	db := simmysql.Host(t, "db", simmysql.SQL(richSchema))
	want := alone(t, db, shows...)
	for _, part := range []string{"[[1 2 4 2000-01-01 00:00:00] [2 3 6 ", "[[4] [50]]", "[[1 é2] [2 é3] [3 é4] [4 é11]]"} {
		if !strings.Contains(want, part) {
			t.Fatalf("the first run lacks %s: %s", part, want)
		}
	}
	for _, change := range []string{
		"DO 1", "DELETE FROM parent", "UPDATE parent SET id = id + 10", "BEGIN; INSERT INTO parent (n) VALUES (1); ROLLBACK",
		"UPDATE y SET n = 5", "SELECT bump()", "SET @a = bump()", "CALL anything('UPDATE twin SET n = 1')", "CALL anything('TRUNCATE twin')",
		"UPDATE other.item SET id = 2", "UPDATE spare a, twin b SET b.n = 1", "TRUNCATE audit", "ALTER TABLE blank AUTO_INCREMENT = 70",
		"SET sql_mode = 'NO_BACKSLASH_ESCAPES'| SELECT '\\', bump() -- '",
		"RENAME TABLE spare TO x, twin TO spare, x TO twin", "RENAME TABLE parent TO elder", "ALTER TABLE audit ADD x INT",
		"DROP TABLE child", "DROP TRIGGER b", "DROP VIEW z", "DROP FUNCTION bump", "DROP DATABASE shop", "DROP DATABASE other; CREATE DATABASE third",
		"CREATE TABLE IF NOT EXISTS spare (id INT)", "CREATE TABLE new (id INT, FOREIGN KEY (id) REFERENCES spare (id))",
		"CREATE TRIGGER c BEFORE INSERT ON audit FOR EACH ROW SET NEW.what = ''", "CREATE PROCEDURE p() DO 1",
		"ALTER DATABASE shop CHARACTER SET latin1", "LOCK TABLES parent WRITE; DO GET_LOCK('a', 0)", "FLUSH TABLES WITH READ LOCK",
		"SET GLOBAL sql_mode = '', GLOBAL innodb_lock_wait_timeout = 7, GLOBAL autocommit = 0, GLOBAL time_zone = 'Asia/Tokyo'",
		"SET GLOBAL character_set_server = latin1, GLOBAL read_only = 1",
		"XA START 'x', 'y'; UPDATE spare SET n = 3; XA END 'x', 'y'; XA PREPARE 'x', 'y'",
	} {
		if seen := alone(t, db, append(steps{"dial shop"}, strings.Split(change, "|")...)...); strings.Contains(seen, "E1") {
			t.Errorf("%s: %s", change, seen)
		}
		if got := alone(t, db, shows...); got != want {
			t.Errorf("after %s:\n%s\nwant:\n%s", change, got, want)
		}
	}
}

func TestDatabasesKeepTheirNames(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	const name = "SELECT DATABASE()"
	list := steps{"dial shop", name, "check " + name, "CREATE DATABASE made", "dial made", name, "dial ", name}
	for migration, want := range map[string]string{
		"":                       "[[shop]] | [[shop]] | [[made]] | [[]]",
		"CREATE DATABASE shop":   "[[shop]] | [[shop]] | [[made]] | [[]]",
		"CREATE TABLE t (n INT)": "[[app]] | [[app]] | [[made]] | [[]]",
		"CREATE DATABASE other":  "E1049 | [[other]] | E1049 | [[]]",
	} {
		db := simmysql.Host(t, "db", simmysql.SQL(migration))
		for range 2 {
			if got := alone(t, db, list...); got != want {
				t.Errorf("after %q: got %s, want %s", migration, got, want)
			}
		}
	}
}

// A check that named no database would otherwise look at the empty tables of the migration.
func TestCheckMustNameADatabaseThatTheCodeHasMade(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	db := simmysql.Host(t, "db", simmysql.SQL("CREATE TABLE t (n INT)"))
	const check = "check SELECT DATABASE()"
	got := alone(t, db, check, "CREATE DATABASE made", "dial made", "SELECT 1", check)
	if want := "[[app]] | [[1]] | [[NULL]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
