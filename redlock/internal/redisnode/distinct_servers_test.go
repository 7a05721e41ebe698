package redisnode

import (
	"errors"
	"strings"
	"testing"

	"driftlock/internal/lock/protocol"

	"github.com/redis/go-redis/v9"
)

// These have the methods by which the lock knows a Ring and a MultiDBClient, as any type has that embeds such a client.
type (
	likeRing    struct{}
	likeMultiDB struct{}
)

func (likeRing) Options() *redis.RingOptions { return nil }
func (likeMultiDB) ActiveDatabaseID() int    { return 0 }

func TestClientsAreRefusedByTheirMethods(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"node 0 is a redis.Ring":          checkClient(0, likeRing{}),
		"node 1 is a redis.MultiDBClient": checkClient(1, likeMultiDB{}),
	} {
		if !errors.Is(err, protocol.ErrBadArgument) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
