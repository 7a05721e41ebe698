package main

import (
	"fmt"
)

const databaseTests = repository + "/internal/testkit/databases"

// measurePostgres compares a passing test with a real server to the same test with a fake, and a run in a large schema to
// the same run in a small one.
func measurePostgres() error {
	const module = repository + "/examples/postgres"
	if err := compareTests(module, ".", "TestVersionWithFake", "TestVersion", "-rapid.checks=100"); err != nil {
		return err
	}
	return withTests(databaseTests, "./postgres", measureReset)
}

// costOfRun returns the milliseconds of a run that inserts one row. It leaves out the start of the server and the migration, by
// subtracting a test with one run.
func costOfRun(run runTest, tables int) ([]float64, error) {
	const runs = 500
	schema := fmt.Sprint("-tables=", tables)
	start, err := run("TestUntouchedTables", schema, "-runs=1")
	if err != nil {
		return nil, err
	}
	all, err := run("TestUntouchedTables", schema, fmt.Sprint("-runs=", 1+runs))
	return []float64{1000 * (all - start) / runs}, err
}

// measureMySQL compares a run with MariaDB, or with the server that DRIFTLOCK_MYSQL names, to the same run with PostgreSQL.
func measureMySQL() error {
	return withTests(databaseTests, "./postgres", func(postgres runTest) error {
		return withTests(databaseTests, "./mysql", func(mysql runTest) error {
			tests := []runTest{postgres, mysql}
			figures, err := medians(2, *rounds, func(i int) ([]float64, error) { return costOfRun(tests[i], 10) })
			if err == nil {
				base, other := figures[0][0], figures[1][0]
				header := []string{"processor ms for a run, PostgreSQL", "MySQL", "ratio"}
				printTable([][]string{header, cells([]float64{base, other, other / base})})
			}
			return err
		})
	})
}

func measureReset(run runTest) error {
	figures, err := medians(2, *rounds, func(i int) ([]float64, error) { return costOfRun(run, []int{1, 100}[i]) })
	if err == nil {
		alone, among := figures[0][0], figures[1][0]
		header := []string{"processor ms for a run, 1 table", "100 tables", "ratio"}
		row := cells([]float64{alone, among, among / alone})
		printTable([][]string{header, row})
	}
	return err
}
