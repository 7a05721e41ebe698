// Package operations has only tests. They follow docs/reference/operations.md on real servers.
//
// Most take the commands for changing the servers from that page, and run them and raise-tokens.sh with the redis-server and
// redis-cli on the PATH. TestHostGone shows that the page's client options for Sentinel keep a held lock through the loss
// of a host. The step "sentinel" of .ci/long runs it on the oldest and the newest go-redis:
//
//	DRIFTLOCK_LONG=1 go test ./redlock/internal/operations -run TestHostGone -v
package operations
