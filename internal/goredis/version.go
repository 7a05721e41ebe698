package goredis

import (
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"
)

// DialsUnderMutex reports whether a client holds a mutex while it dials, as it does before go-redis 9.7.1.
func DialsUnderMutex() bool {
	return strings.HasPrefix(redis.Version(), "9.6.") || redis.Version() == "9.7.0"
}

// MixesUpReplies reports whether a version of go-redis can give a command the reply to another, after a timeout in
// the handshake (CVE-2025-29923). Versions before 9.6.3 get into a build only by a replace directive.
func MixesUpReplies(version string) bool {
	var minor, patch int
	if _, err := fmt.Sscanf(version, "9.%d.%d", &minor, &patch); err != nil {
		return true // a fork, of which nothing is known
	}
	return minor < 6 || minor <= 7 && patch < 3
}

// MixesUpRepliesInHandoffs reports whether a version of go-redis can give a command the reply to another, when a
// maintenance notification moves a connection.
func MixesUpRepliesInHandoffs(version string) bool {
	var minor int
	if _, err := fmt.Sscanf(version, "9.%d.", &minor); err != nil {
		return true // a fork, of which nothing is known
	}
	return 15 <= minor && minor <= 23
}
