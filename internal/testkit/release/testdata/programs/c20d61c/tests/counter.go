package tests

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// NextInvoice returns a number that nobody else gets.
//
// Correct because EXEC fails if the key has changed since WATCH, which comes before the read, on the same connection.
// Redis must keep its data.
func NextInvoice(ctx context.Context, rdb *redis.Client, bug Bug) (n int, err error) {
	const key = "invoice"
	for range 10 {
		if bug == "ReadBeforeWatch" {
			if n, err = rdb.Get(ctx, key).Int(); err != nil && err != redis.Nil {
				return 0, err
			}
		}
		err = rdb.Watch(ctx, func(tx *redis.Tx) (err error) {
			if bug != "ReadBeforeWatch" {
				if n, err = tx.Get(ctx, key).Int(); err != nil && err != redis.Nil && bug != "ErrorIsZero" {
					return err
				}
			}
			pipelined := tx.TxPipelined
			if bug == "OtherConnection" {
				pipelined = rdb.TxPipelined
			}
			_, err = pipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, n+1, 0).Err() })
			return err
		}, key)
		if err != redis.TxFailedErr {
			return n + 1, err
		}
		if bug == "IgnoresConflict" {
			return n + 1, nil
		}
	}
	return 0, err
}
