//go:build fixed

package realbugs

import (
	"time"

	"github.com/gomodule/redigo/redis"
)

func connect() *redis.Pool {
	const timeout = 5 * time.Second
	return &redis.Pool{MaxIdle: 5, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", "A:6379",
			redis.DialConnectTimeout(timeout), redis.DialReadTimeout(timeout), redis.DialWriteTimeout(timeout))
	}}
}
