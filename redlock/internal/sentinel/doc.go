// Package sentinel has only tests. They show that the client options which the manual gives for Redis Sentinel keep a
// held lock through the loss of a host. The step "sentinel" of .ci/long runs them on the oldest and the newest go-redis:
//
//	DRIFTLOCK_LONG=1 go test ./redlock/internal/sentinel -v
package sentinel
