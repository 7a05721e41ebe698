package bubble_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// A jobService is one instance of a small service that accepts jobs over HTTP, and whose workers run each job once.
// Several share one Redis server. It knows nothing of the simulator, where TestJobs runs it unchanged.
type jobService struct {
	Redis *redis.Client
	Run   func(ctx context.Context, id string) error // runs a job
	TTL   time.Duration                              // of the lock on a job that runs
	Poll  time.Duration                              // how often a worker looks for jobs

	// LookFirst is a bug. The worker checks whether a job is done before it takes the lock, and
	// not again after that. Meanwhile another worker may have run it.
	LookFirst bool
}

// ServeHTTP accepts jobs (PUT /jobs/ID) and returns their state (GET /jobs/ID).
func (s *jobService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, ok := strings.CutPrefix(r.URL.Path, "/jobs/")
	if !ok || id == "" {
		http.NotFound(w, r)
		return
	}
	switch r.Method {
	case http.MethodPut:
		if err := s.add(r.Context(), id); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	case http.MethodGet:
		state, err := s.Redis.Get(r.Context(), "state:"+id).Result()
		if errors.Is(err, redis.Nil) {
			http.NotFound(w, r)
			return
		} else if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, state)
	default:
		http.Error(w, "PUT or GET", http.StatusMethodNotAllowed)
	}
}

// add queues a job. It may be in the queue several times, but its state says whether it must
// still run.
func (s *jobService) add(ctx context.Context, id string) error {
	n, err := s.Redis.Incr(ctx, "queue:last").Result()
	if err != nil {
		return err
	}
	if err := s.Redis.Set(ctx, fmt.Sprint("queue:", n), id, 0).Err(); err != nil {
		return err
	}
	return s.Redis.SetNX(ctx, "state:"+id, "queued", 0).Err()
}

// Work runs jobs until ctx ends.
func (s *jobService) Work(ctx context.Context) {
	ticker := time.NewTicker(s.Poll)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		last, _ := s.Redis.Get(ctx, "queue:last").Int()
		for n := 1; n <= last && ctx.Err() == nil; n++ {
			if id, err := s.Redis.Get(ctx, fmt.Sprint("queue:", n)).Result(); err == nil {
				s.attend(ctx, id)
			}
		}
	}
}

// attend runs a job, unless it is done or another worker runs it.
func (s *jobService) attend(ctx context.Context, id string) {
	if s.LookFirst && !s.open(ctx, id) {
		return
	}
	// This also unlocks if the lock was refused. If an answer gets lost, go-redis sends the
	// command again, and our own key is in the way.
	me := rand.Text()
	defer unlock.Run(context.WithoutCancel(ctx), s.Redis, []string{"lock:" + id}, me)
	if ok, err := s.Redis.SetNX(ctx, "lock:"+id, me, s.TTL).Result(); err != nil || !ok {
		return
	}
	if !s.LookFirst && !s.open(ctx, id) {
		return
	}
	ctx = context.WithoutCancel(ctx) // a job that is not finished and recorded would run again
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx, id) }()
	if err := <-done; err == nil {
		s.Redis.Set(ctx, "state:"+id, "done", 0)
	}
}

// open reports whether a job must still run.
func (s *jobService) open(ctx context.Context, id string) bool {
	state, err := s.Redis.Get(ctx, "state:"+id).Result()
	return err == nil && state == "queued"
}

var unlock = redis.NewScript(`if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end return 0`)
