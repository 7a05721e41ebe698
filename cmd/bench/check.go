package main

import "strings"

const repository = "../.."

// measureChecks measures the processor time of passing tests.
func measureChecks() error {
	const services = "./testdata/programs/c20d61c/tests"
	names := strings.Fields("Renew Leader Queue Counter Redlock")
	return withTests(repository+"/internal/testkit/release", services, func(run runTest) error {
		figures, err := medians(len(names), *rounds, func(i int) ([]float64, error) {
			// With a count, the number of random runs does not depend on the speed.
			seconds, err := run("TestCorrect"+names[i]+"OnMachines", "-rapid.checks=100")
			return []float64{seconds}, err
		})
		if err != nil {
			return err
		}
		table := [][]string{{"service", "processor s"}}
		for i, name := range names {
			table = append(table, append([]string{name}, cells(figures[i])...))
		}
		printTable(table)
		return nil
	})
}
