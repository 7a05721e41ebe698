package reporter

import (
	"context"
	"log"
	"net/http"
	"net/url"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	rdb  *redis.Client
	mail = &http.Client{Timeout: 5 * time.Second}
)

func main() {
	rdb = redis.NewClient(&redis.Options{Addr: "localhost:6379"})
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
	// The bug: after midnight, a replica that was paused, or whose clock is behind, takes yesterday for a new day.
	//lint:ignore SA1019 The saved failure names the command GETSET.
	last, err := rdb.GetSet(ctx, "report:last", day).Result()
	return err == redis.Nil || err == nil && last != day
}

func send(day string) {
	response, err := mail.PostForm("http://mail.internal:8025/reports", url.Values{"day": {day}})
	if err != nil {
		log.Printf("the report of %s may be lost: %v", day, err)
		return
	}
	response.Body.Close()
	log.Printf("sent the report of %s", day)
}
