// Scheduled starts three replicas of a service with the same schedule. For each tick, only one
// of them writes the report.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/memlock"

	"github.com/go-co-op/gocron/v2"
)

func main() {
	lock := memlock.New() // in production each replica has its own redlock.NewDistributedLock
	for _, replica := range []string{"a", "b", "c"} {
		scheduler, err := schedule(context.Background(), lock, func() {
			fmt.Println(time.Now().Format(time.TimeOnly), "replica", replica, "writes the report")
		})
		if err != nil {
			log.Fatal(err)
		}
		defer scheduler.Shutdown()
	}
	time.Sleep(5 * time.Second)
}

// schedule runs report every second, on only one of the replicas that call schedule.
func schedule(ctx context.Context, lock redlock.Locker, report func()) (gocron.Scheduler, error) {
	scheduler, err := gocron.NewScheduler()
	if err != nil {
		return nil, err
	}
	_, err = scheduler.NewJob(gocron.CronJob("* * * * * *", true), gocron.NewTask(func() error {
		_, err := redlock.OncePerTick(ctx, lock, "report", time.Second, func(context.Context, redlock.Token) error {
			report()
			return nil
		})
		return err
	}))
	scheduler.Start()
	return scheduler, err
}
