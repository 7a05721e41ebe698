package main

import (
	"os"
	"time"
)

// measureWorkers compares how long a pass of asynq takes in one process, and with a worker for each core.
func measureWorkers() error {
	os.Setenv("FAIL", "1") // or the test is skipped
	workers := []string{"1", "all"}
	return withTests(repository+"/examples/realbugs", ".", func(run runTest) error {
		figures, err := medians(len(workers), *rounds, func(i int) ([]float64, error) {
			began := time.Now()
			used, err := run("TestAsynqDoesEachTask", "-rapid.checks=100", "-driftlock.workers="+workers[i])
			return []float64{time.Since(began).Seconds(), used}, err
		})
		if err != nil {
			return err
		}
		one, all := figures[0], figures[1]
		printTable([][]string{
			{"test", "seconds, one process", "seconds, all cores", "times as fast", "ratio of processor time"},
			append([]string{"asynq"}, cells([]float64{one[0], all[0], one[0] / all[0], all[1] / one[1]})...),
		})
		return nil
	})
}
