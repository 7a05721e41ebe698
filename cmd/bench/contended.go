package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/internal/testkit"
)

// A job is what each of several processes does: its goroutines acquire the key, work, and
// release it, again and again, for Time.
type job struct {
	Lock       string
	Servers    []string
	Key        string
	Goroutines int
	Work, Time time.Duration
}

// An outcome is what one process reports when it ends.
type outcome struct {
	Waits    []float64 // in milliseconds
	Turns    int
	Commands int64 // sent to all servers
}

func measureContention() error {
	table := [][]string{{"servers", "processes × goroutines, work", "lock", "p50 ms", "p99 ms", "longest ms", "commands per server and turn", "turns of the processes"}}
	locks := slices.DeleteFunc(contenders(), func(c contender) bool { return !slices.Contains([]string{"driftlock", "redsync", "redislock"}, c.name) })
	for _, servers := range []int{1, 3} {
		farm, err := start(servers)
		if err != nil {
			return err
		}
		defer farm.stop()
		for _, c := range []struct{ processes, goroutines, work int }{{1, 8, 1}, {4, 8, 1}, {4, 1, 20}} {
			name := fmt.Sprintf("%d × %d, %d ms", c.processes, c.goroutines, c.work)
			results, err := medians(len(locks), *rounds, func(i int) ([]float64, error) {
				figures, err := compete(c.processes, job{locks[i].name, farm.addresses(), rand.Text(), c.goroutines,
					time.Duration(c.work) * time.Millisecond, time.Duration(*seconds) * time.Second})
				progress(fmt.Sprintf("%d servers, %s, %s:", servers, name, locks[i].name), figures)
				return figures, err
			})
			if err != nil {
				return err
			}
			for i, figures := range results {
				text := cells(figures)
				table = append(table, append([]string{fmt.Sprint(servers), name, locks[i].name}, append(text[:4], strings.Join(text[4:], " "))...))
			}
		}
	}
	printTable(table)
	return nil
}

// compete gives the same job to several processes. It returns the figures of the table, and
// then how many turns each process had, in ascending order.
func compete(processes int, j job) ([]float64, error) {
	workers, outputs := make([]*exec.Cmd, processes), make([]bytes.Buffer, processes)
	for i := range workers {
		workers[i] = again("worker", j)
		workers[i].Stdout = &outputs[i]
		if err := testkit.StartChild(workers[i]); err != nil {
			return nil, err
		}
	}
	var sum outcome
	var turns []float64
	for i, w := range workers {
		w.Wait()
		var o outcome
		if err := json.Unmarshal(outputs[i].Bytes(), &o); err != nil {
			return nil, fmt.Errorf("%s: a process failed: %w", j.Lock, err)
		}
		sum.Waits, sum.Turns, sum.Commands = append(sum.Waits, o.Waits...), sum.Turns+o.Turns, sum.Commands+o.Commands
		turns = append(turns, float64(o.Turns))
	}
	slices.Sort(turns)
	commands := float64(sum.Commands) / float64(len(j.Servers)*max(1, sum.Turns))
	return append([]float64{quantile(sum.Waits, 0.5), quantile(sum.Waits, 0.99), slices.Max(sum.Waits), commands}, turns...), nil
}

// work does a job. If the time is up while a goroutine waits for the lock, that wait counts
// too, because it may be the longest.
func work() error {
	var j job
	if err := argument(&j); err != nil {
		return err
	}
	var o outcome
	var sent atomic.Int64
	clients := connect(j.Servers, 0)
	for _, c := range clients {
		dial := c.Options().Dialer
		c.Options().Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return counter{conn, &sent}, err
		}
	}
	all := contenders()
	acquire := all[slices.IndexFunc(all, func(c contender) bool { return c.name == j.Lock })].open(clients)
	ctx, cancel := context.WithTimeout(context.Background(), j.Time)
	defer cancel()
	var mu sync.Mutex
	var goroutines sync.WaitGroup
	for range j.Goroutines {
		goroutines.Go(func() {
			for ctx.Err() == nil {
				began := time.Now()
				release, err := acquire(ctx, j.Key)
				mu.Lock()
				o.Waits = append(o.Waits, micros(time.Since(began))/1e3)
				if err == nil {
					o.Turns++
				}
				mu.Unlock()
				if err == nil {
					time.Sleep(j.Work)
					release()
				}
			}
		})
	}
	goroutines.Wait()
	o.Commands = sent.Load()
	return json.NewEncoder(os.Stdout).Encode(o)
}

// A counter counts the commands that are sent to a server. Each begins with a star.
type counter struct {
	net.Conn
	sent *atomic.Int64
}

func (c counter) Write(b []byte) (int, error) {
	c.sent.Add(1 + int64(bytes.Count(b, []byte("\n*"))))
	return c.Conn.Write(b)
}
