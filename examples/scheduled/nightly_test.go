package main

import (
	"context"
	"log"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"driftlock/redlock"
	"driftlock/redlock/memlock"

	"github.com/robfig/cron/v3"
)

// TestNightlyJob: the job of docs/lock-recipes.md runs once in the nights when summer time begins and ends.
func TestNightlyJob(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, noon := range []time.Time{
		time.Date(2026, time.March, 28, 12, 0, 0, 0, berlin),
		time.Date(2026, time.October, 24, 12, 0, 0, 0, berlin),
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(noon))
			ctx, lock := t.Context(), memlock.New()
			var runs atomic.Int32
			sendInvoices := func(context.Context, redlock.Token) error {
				runs.Add(1)
				return nil
			}
			for range 2 {
				scheduler := cron.New(cron.WithLocation(berlin))
				_, err := scheduler.AddFunc("CRON_TZ=UTC 0 2 * * *", func() { // robfig/cron, on each replica
					if _, err := redlock.OncePerTick(ctx, lock, "invoices", time.Hour, sendInvoices); err != nil {
						log.Print(err)
					}
				})
				if err != nil {
					t.Fatal(err)
				}
				scheduler.Start()
				defer scheduler.Stop()
			}
			time.Sleep(24 * time.Hour)
			if runs.Load() != 1 {
				t.Errorf("the job ran %d times in the night after %v", runs.Load(), noon)
			}
		})
	}
}
