package redisnode

import "testing"

func TestIsOnThisMachine(t *testing.T) {
	for addr, want := range map[string]bool{
		"localhost:6379": true, "LocalHost:6379": true, "127.0.0.1:6379": true, "[::1]:6379": true, ":6379": true, "0.0.0.0:6379": true,
		"192.0.2.1:6379": false, "redis:6379": false, "FailoverClient": false,
	} {
		if got := isOnThisMachine("tcp", addr); got != want {
			t.Errorf("%s: got %t", addr, got)
		}
	}
	if !isOnThisMachine("unix", "/run/redis.sock") {
		t.Error("a Unix socket is not on this machine")
	}
}
