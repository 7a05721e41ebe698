// Not simulated: only the tests of package redlock call these.

package redisnode

import (
	"time"

	"github.com/redis/go-redis/v9"
)

// AgeClient pretends that the first lock on a client was built so long ago. No lock may be using the client.
func AgeClient(client redis.UniversalClient, age time.Duration) {
	lifeCacheOf(client).since = time.Now().Add(-age)
}

// ForgetWarnings lets the process warn again of each server.
func ForgetWarnings() { warnings.Clear() }
