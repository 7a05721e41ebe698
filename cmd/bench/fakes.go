package main

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// callsPerRun is enough that the start of a run, and the connection to Redis, hardly count.
const callsPerRun = 1000

// measureFakes compares the time of a sim.Call with that of a Redis command. Both add one to a counter.
func measureFakes() error {
	return inTest(func(t *testing.T) error {
		names := []string{"sim.Call", "INCR through simredis"}
		workloads := []sim.Workload{countInFake, countInRedis}
		speeds, err := medians(len(workloads), *rounds, func(i int) ([]float64, error) {
			r := sim.NewRunner(simtest.InBubble(t), sim.Do(workloads[i]))
			defer r.Close()
			speed, err := speedOf(func(uint64) error {
				_, err := r.Run(scenario.Plain(1, 1))
				return err
			})()
			return []float64{speed}, err
		})
		if err != nil {
			return err
		}
		table := [][]string{{"in basic simulation", "µs per call", "times the last row"}}
		for i, name := range names {
			micros := 1e6 / callsPerRun / speeds[i][0]
			table = append(table, append([]string{name}, cells([]float64{micros, speeds[1][0] / speeds[i][0]})...))
		}
		printTable(table)
		return nil
	})
}

func countInFake(p *sim.Process) {
	n := 0
	increment := func(time.Time) (int, error) {
		n++
		return n, nil
	}
	for range callsPerRun {
		if _, err := sim.Call(p.Context(), p, "A", "Incr n", increment); err != nil {
			p.Fatalf("%v", err)
		}
	}
}

func countInRedis(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	for range callsPerRun {
		if err := rdb.Incr(p.Context(), "n").Err(); err != nil {
			p.Fatalf("%v", err)
		}
	}
}
