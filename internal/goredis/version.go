package goredis

import (
	"strings"

	"github.com/redis/go-redis/v9"
)

// DialsUnderMutex reports whether a client holds a mutex while it dials, as it does before go-redis 9.7.1.
func DialsUnderMutex() bool {
	return strings.HasPrefix(redis.Version(), "9.6.") || redis.Version() == "9.7.0"
}
