package redisnode

import (
	"net"
	"testing"

	"github.com/redis/go-redis/v9"
)

// These clients never dial.
func TestWhichServersAreLocalToATest(t *testing.T) {
	own := new(net.Dialer).DialContext
	for name, c := range map[string]struct {
		options *redis.Options
		want    bool
	}{
		"no options":              {&redis.Options{}, true},
		"another address":         {&redis.Options{Addr: "192.0.2.1:6379"}, false},
		"only a dialer":           {&redis.Options{Dialer: own}, false},
		"a dialer and an address": {&redis.Options{Dialer: own, Addr: "127.0.0.1:6379"}, false},
	} {
		client := redis.NewClient(c.options)
		if got := New(client).isLocalToTest(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
		client.Close()
	}
}

func TestIsOnThisMachine(t *testing.T) {
	for addr, want := range map[string]bool{
		"localhost:6379": true, "LocalHost:6379": true, "127.0.0.1:6379": true, "[::1]:6379": true, ":6379": true,
		"0.0.0.0:6379": true, "192.0.2.1:6379": false, "redis:6379": false, "FailoverClient": false,
	} {
		if got := isOnThisMachine("tcp", addr); got != want {
			t.Errorf("%s: got %t", addr, got)
		}
	}
	if !isOnThisMachine("unix", "/run/redis.sock") {
		t.Error("a Unix socket is not on this machine")
	}
}
