package job

import (
	"context"
	"iter"
	"runtime"
	"sync"
	"sync/atomic"
)

// A Worker runs one task at a time.
type Worker[T any] interface {
	// Do runs a task. If last is true, no later task is needed.
	Do(task uint64) (result T, last bool)
	Close()
}

// Wave is how many tasks run before their results are yielded. No task runs during a yield.
const Wave = 256

// Workers returns how many workers Parallel starts for a number of jobs.
func Workers(jobs int) int {
	if jobs <= 0 {
		jobs = runtime.GOMAXPROCS(0)
	}
	return min(jobs, Wave)
}

// Parallel runs the tasks from first up to, and without, end, and yields their results in order, so that they do not
// depend on the number of workers. Jobs is the number of
// workers; 0 means one for each processor. When ctx ends, the tasks that have begun are finished
// and yielded, so the results have no gap. A task's panic or runtime.Goexit is passed on.
func Parallel[T any](ctx context.Context, jobs int, first, end uint64, newWorker func() Worker[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		workers := make([]Worker[T], Workers(jobs))
		for i := range workers {
			workers[i] = newWorker()
			defer workers[i].Close()
		}
		for next := first; next < end; next += min(Wave, end-next) {
			for _, o := range wave(ctx, workers, next, min(Wave, end-next)) {
				switch {
				case !o.begun:
					return
				case o.panicked != nil:
					panic(o.panicked)
				case !o.returned:
					runtime.Goexit()
				case !yield(o.result), o.last:
					return
				}
			}
		}
	}
}

// An outcome is what came of a task.
type outcome[T any] struct {
	result   T
	last     bool
	begun    bool
	returned bool // false after a panic or runtime.Goexit
	panicked any
}

// wave runs some tasks. It leaves out the rest when ctx ends or a task fails.
func wave[T any](ctx context.Context, workers []Worker[T], first, size uint64) []outcome[T] {
	outcomes := make([]outcome[T], size)
	var taken atomic.Uint64
	var running sync.WaitGroup
	for _, worker := range workers {
		running.Go(func() {
			for ctx.Err() == nil {
				i := taken.Add(1) - 1
				if i >= size {
					return
				}
				o := &outcomes[i]
				o.run(worker, first+i)
				if !o.returned || o.last {
					taken.Store(size)
				}
			}
		})
	}
	running.Wait()
	return outcomes
}

// run fills in the outcome, also if the task ends the goroutine.
func (o *outcome[T]) run(worker Worker[T], task uint64) {
	defer func() { o.panicked = recover() }()
	o.begun = true
	o.result, o.last = worker.Do(task)
	o.returned = true
}
