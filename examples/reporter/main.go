// Command reporter mails a report once a day. It runs as several replicas, which agree in Redis on who sends it.
//
// It is written as many services are, with no thought of a simulator: clients in package variables, flags, log.Fatal
// and a health port. main_test.go runs it as it is.
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"net/url"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	mailURL = flag.String("mail", "http://mail.internal:8025/reports", "where reports are posted")
	fixed   = flag.Bool("fixed", false, "claim each day with a key of its own")

	rdb  = redis.NewClient(&redis.Options{Addr: "localhost:6379"})
	mail = &http.Client{Timeout: 5 * time.Second}
)

func init() {
	http.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) {
		if err := rdb.Ping(r.Context()).Err(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := rdb.Ping(ctx).Err(); err != nil {
		log.Fatal("no Redis: ", err)
	}
	go func() { log.Fatal(http.ListenAndServe(":8080", nil)) }()

	for ticks := time.Tick(10 * time.Second); ; {
		if day := time.Now().UTC().Format(time.DateOnly); claim(ctx, day) {
			send(day)
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
	}
}

// claim reports whether this replica is the first to ask for a day.
func claim(ctx context.Context, day string) bool {
	if *fixed {
		return rdb.SetNX(ctx, "report:"+day, "claimed", 48*time.Hour).Val()
	}
	// The bug: after midnight, a replica that was paused, or whose clock is behind, takes yesterday for a new day.
	last, err := rdb.GetSet(ctx, "report:last", day).Result()
	return err == redis.Nil || err == nil && last != day
}

func send(day string) {
	response, err := mail.PostForm(*mailURL, url.Values{"day": {day}})
	if err != nil {
		log.Printf("the report of %s may be lost: %v", day, err)
		return
	}
	response.Body.Close()
	log.Printf("sent the report of %s", day)
}

//lint:file-ignore SA1019 The application uses GETSET, as older ones do.
