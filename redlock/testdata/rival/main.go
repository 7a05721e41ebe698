// Command rival asks once for a key, as a cron job does, and prints the result.
//
//	rival ADDRESS KEY
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

func main() {
	client := redis.NewClient(&redis.Options{Addr: os.Args[1]})
	lock := redlock.NewLock(client, redlock.WithNodeTimeout(30*time.Second)) // on a busy machine
	if _, err := lock.TryAcquire(context.Background(), os.Args[2], time.Hour); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("granted")
}
