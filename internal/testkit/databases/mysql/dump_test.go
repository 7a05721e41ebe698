package mysql

import (
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/simmysql"
)

// dump has what mysqldump writes besides plain statements.
const dump = "/*M!999999\\- enable the sandbox mode */\n/*!40101 SET NAMES utf8mb4 */;\n" +
	"CREATE TABLE t (n INT, s TEXT);\nLOCK TABLES t WRITE;\nINSERT INTO t VALUES (1, 'it\\'s; one');\nUNLOCK TABLES;\nDELIMITER ;;\n" +
	"/*!50003 CREATE*/ /*!50017 DEFINER=`deploy`@`%`*/ /*!50003 TRIGGER up BEFORE INSERT ON t FOR EACH ROW BEGIN\n" +
	"SET NEW.n = NEW.n + 1000;\nEND */;;\nDELIMITER ;\n-- Dump completed"

func TestDumpLoadsAsSavedOnWindows(t *testing.T) {
	needServer(t)
	db := simmysql.Host(t, "db", func(dsn string) error {
		err := simmysql.SQL("DO 1;\nCREATE PROCEDURE p() BEGIN DO 1;\nDO 2;\nDO ); END")(dsn)
		if err == nil || !strings.HasSuffix(err.Error(), "(line 4 of the script)") {
			t.Errorf("the error of line 4 is %v", err)
		}
		return simmysql.SQL("\ufeff" + strings.ReplaceAll(dump, "\n", "\r\n"))(dsn)
	})
	if seen := alone(t, db, "INSERT INTO t VALUES (2, '')", "SELECT SUM(n) FROM t"); !strings.Contains(seen, "1003") {
		t.Errorf("the rows and the trigger give %s", seen)
	}
}

func TestOldRowsArePurged(t *testing.T) {
	testkit.Long(t)
	needServer(t)
	db := simmysql.Host(t, "db", simmysql.SQL("CREATE TABLE t (n INT); INSERT INTO t VALUES (1)"))
	if isOracle(t, db) {
		t.Skip("MySQL purges in the background")
	}
	for range 410 {
		alone(t, db, "UPDATE t SET n = 2")
	}
	const backlog = `SELECT IF(variable_value + 0 < 200, 'short', variable_value) FROM information_schema.global_status
		WHERE variable_name = 'Innodb_history_list_length'`
	if seen := alone(t, db, backlog); !strings.Contains(seen, "short") {
		t.Errorf("the transactions that wait for the purge: %s", seen)
	}
}
