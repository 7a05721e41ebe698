package deposits

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/fence"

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

// A storage is a client of the service that keeps the balances.
type storage struct {
	url    string
	client *http.Client
}

func newStorage(url string) storage { return storage{url, &http.Client{Timeout: 3 * time.Second}} }

func (s storage) get(ctx context.Context, account string, token uint64) (balance int, err error) {
	body, err := s.call(ctx, http.MethodGet, account, token, "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(body)
}

func (s storage) put(ctx context.Context, account string, token uint64, balance int) error {
	_, err := s.call(ctx, http.MethodPut, account, token, strconv.Itoa(balance))
	return err
}

func (s storage) call(ctx context.Context, method, account string, token uint64, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.url+"/"+url.PathEscape(account), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	fence.SetHeader(req.Header, token)
	resp, err := s.client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("storage: %s %s: %s", method, account, resp.Status)
	}
	answer, err := io.ReadAll(resp.Body)
	return string(answer), err
}
