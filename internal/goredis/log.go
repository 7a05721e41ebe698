// Package goredis silences the log of go-redis.
package goredis

import (
	"context"
	"sync"

	"github.com/redis/go-redis/v9"
)

// DiscardLog drops the log of go-redis, which has a line for each connection that fails. Callers still get the errors.
var DiscardLog = sync.OnceFunc(func() { redis.SetLogger(discard{}) })

type discard struct{}

func (discard) Printf(context.Context, string, ...any) {}
