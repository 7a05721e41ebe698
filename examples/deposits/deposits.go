// Package deposits is an ordinary service, with nothing in it for the sake of its test. Its replicas add deposits to
// balances, which a storage service keeps. They take a lock for that, and send its fencing token along.
package deposits

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// A Config has the addresses of a replica.
type Config struct {
	Listen, Health string // such as ":8080"
	Redis          string // such as "redis:6379"
	Storage        string // a URL
}

// Run serves until ctx ends, and then lets the requests finish.
func Run(ctx context.Context, cfg Config) error {
	rdb := redis.NewClient(&redis.Options{Addr: cfg.Redis})
	defer rdb.Close()
	lock := redlock.NewLock(rdb, redlock.WithFencing(), redlock.WithObserver(redlock.Slog(slog.Default())))
	defer lock.Close()

	api, health := http.NewServeMux(), http.NewServeMux()
	api.Handle("POST /deposits/{account}", &service{lock, newStorage(cfg.Storage)})
	health.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) {
		if err := rdb.Ping(r.Context()).Err(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	return serve(ctx, &http.Server{Addr: cfg.Listen, Handler: api}, &http.Server{Addr: cfg.Health, Handler: health})
}

// serve runs servers until ctx ends or one of them fails.
func serve(ctx context.Context, servers ...*http.Server) (err error) {
	failed := make(chan error, len(servers))
	for _, s := range servers {
		slog.Info("listening", "address", s.Addr)
		go func() { failed <- s.ListenAndServe() }()
	}
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	for _, s := range servers {
		err = errors.Join(err, s.Shutdown(ctx))
	}
	return err
}

type service struct {
	lock    redlock.Locker
	storage storage
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	amount, err := strconv.Atoi(r.FormValue("amount"))
	if err != nil {
		http.Error(w, "amount: not a number", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), 15*time.Second)
	defer cancel()
	if err := s.deposit(ctx, r.PathValue("account"), amount); err != nil {
		slog.Error("deposit", "err", err)
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (s *service) deposit(ctx context.Context, account string, amount int) error {
	return redlock.Do(ctx, s.lock, "lock:"+account, 5*time.Second, func(ctx context.Context, t redlock.Token) error {
		token, _ := t.Fence()
		balance, err := s.storage.get(ctx, account, token)
		if err != nil {
			return err
		}
		return s.storage.put(ctx, account, token, balance+amount)
	})
}
