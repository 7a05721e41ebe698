package main

import "fmt"

// measurePostgres compares a passing test with a real server to the same test with a fake, and a run in a large schema to
// the same run in a small one.
func measurePostgres() error {
	const module = repository + "/examples/postgres"
	if err := compareTests(module, ".", "TestVersionWithFake", "TestVersion", "-rapid.checks=100"); err != nil {
		return err
	}
	return withTests(module, "./server", measureReset)
}

// measureReset leaves out the start of the server and the migration, by subtracting a test with one run.
func measureReset(run runTest) error {
	const runs = 500
	figures, err := medians(2, *rounds, func(i int) ([]float64, error) {
		tables := fmt.Sprint("-tables=", []int{1, 100}[i])
		start, err := run("TestUntouchedTables", tables, "-runs=1")
		if err != nil {
			return nil, err
		}
		all, err := run("TestUntouchedTables", tables, fmt.Sprint("-runs=", 1+runs))
		return []float64{1000 * (all - start) / runs}, err
	})
	if err == nil {
		alone, among := figures[0][0], figures[1][0]
		header := []string{"processor ms for a run, 1 table", "100 tables", "ratio"}
		row := cells([]float64{alone, among, among / alone})
		printTable([][]string{header, row})
	}
	return err
}
