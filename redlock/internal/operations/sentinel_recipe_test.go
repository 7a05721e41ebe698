package operations

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// The manual quotes the bodies of these functions.

// newClient returns a client that only the lock uses. It gives up quickly on a sentinel that has stopped answering.
func newClient(sentinels []string) *redis.Client {
	dialer := &net.Dialer{Timeout: 200 * time.Millisecond}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: sentinels,
		Dialer:        dialer.DialContext,
		ReadTimeout:   500 * time.Millisecond,
		MaxRetries:    -1, // no retries, so that go-redis moves on to the next sentinel
	})
	return client
}

// newTLSClient is newClient for servers and sentinels that speak TLS.
func newTLSClient(sentinels []string, tlsConfig *tls.Config) *redis.Client {
	dialer := &tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 200 * time.Millisecond}, // the handshake counts too
		Config:    tlsConfig,                                    // go-redis ignores TLSConfig if there is a Dialer
	}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: sentinels,
		Dialer:        dialer.DialContext,
		ReadTimeout:   500 * time.Millisecond,
		MaxRetries:    -1, // no retries, so that go-redis moves on to the next sentinel
	})
	return client
}
