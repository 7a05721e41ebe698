package redlock_test

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"driftlock/internal/goredis"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

// A notifiedClient says that maintenance notifications are on, as a client of go-redis 9.16 to 9.23 does.
type notifiedClient struct {
	redis.UniversalClient
	manager *int
}

func (c *notifiedClient) GetMaintNotificationsManager() *int { return c.manager }

// A pipelineHook is a redis.Hook for pipelines alone.
type pipelineHook func(cmds []redis.Cmder, send func() error) error

func (pipelineHook) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (pipelineHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (h pipelineHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return h(cmds, func() error { return next(ctx, cmds) })
	}
}

// TestHandoffGivesNoSecondHolder: the server accepts notifications, and a request reads the yes to another.
func TestHandoffGivesNoSecondHolder(t *testing.T) {
	t.Parallel()
	addr := startServers(t, 1)[0].Addr
	wantError(t, newClient(t, addr).Set(t.Context(), "k", "somebody else", 0).Err())
	nodes := map[string]func(*redis.Client) redlock.Node{
		"a client that tells": func(c *redis.Client) redlock.Node { return redlock.RedisNodeWithHandoffs(&notifiedClient{c, new(int)}) },
		"an opaque wrapper": func(c *redis.Client) redlock.Node {
			return redlock.RedisNodeWithHandoffs(wrapper{c})
		},
	}
	if goredis.MixesUpRepliesInHandoffs(redis.Version()) {
		nodes["default options"] = func(c *redis.Client) redlock.Node { return redlock.RedisNode(c) }
	}
	for name, newNode := range nodes {
		for _, isCold := range []bool{true, false} {
			for _, c := range []struct {
				op    redlock.Op
				fence uint64
				yes   string
			}{
				{redlock.OpAcquire, 0, "+OK\r\n"},
				{redlock.OpAcquire, 7, "*2\r\n:1\r\n$1\r\n7\r\n"},
				{redlock.OpAcquire, 7, "*2\r\n:4\r\n$1\r\n7\r\n"},
				{redlock.OpExtend, 0, ":1\r\n"},
				{redlock.OpRelease, 0, ":1\r\n"},
			} {
				node := newNode(newClient(t, addr, editReplies(func(request, reply []byte) ([]byte, error) {
					switch {
					case bytes.Contains(request, []byte("maint_notifications")):
						return []byte("+OK\r\n"), nil
					case bytes.Contains(request, []byte("\r\nk\r\n")):
						return []byte(c.yes), nil
					}
					return reply, nil
				})))
				if !isCold {
					lockOnceOver(t, node)
				}
				if r := ask(node, c.op, c.fence); r.Status != redlock.Failed {
					t.Errorf("%s, cold %v: %q counts as %v for an %v", name, isCold, c.yes, r.Status, c.op)
				}
			}
		}
	}
}

func lockOnceOver(t *testing.T, node redlock.Node) {
	t.Helper()
	l, err := redlock.New([]redlock.Node{node}, patient)
	wantError(t, err)
	defer l.Close()
	wantError(t, redlock.Do(t.Context(), l, "free", longTTL, noWork))
}

// TestCommandsBesideNotifications: what a hook sees of two locks.
func TestCommandsBesideNotifications(t *testing.T) {
	t.Parallel()
	addr := startServers(t, 1)[0].Addr
	for name, c := range map[string]struct {
		offAfter int // so many commands
		want     []string
	}{
		"refused":           {1, []string{"set", "evalsha", "set", "evalsha"}},
		"accepted":          {100, []string{"set", "get", "evalsha", "evalsha", "evalsha"}},
		"accepted at first": {3, []string{"set", "get", "evalsha", "evalsha", "evalsha"}},
	} {
		var seen []string
		client := &notifiedClient{newClient(t, addr), new(int)}
		client.AddHook(pipelineHook(func(cmds []redis.Cmder, send func() error) error {
			if slices.Contains([]string{"set", "get", "evalsha"}, cmds[0].Name()) {
				seen = append(seen, cmds[0].Name())
			}
			if len(seen) == c.offAfter {
				client.manager = nil
			}
			return send()
		}))
		node := redlock.RedisNodeWithHandoffs(client)
		lockOnceOver(t, node)
		lockOnceOver(t, node)
		if !slices.Equal(seen, c.want) {
			t.Errorf("notifications are %s: got %v, want %v", name, seen, c.want)
		}
	}
}

// TestMockThatNeverConnects: no handshake turns its notifications off.
func TestMockThatNeverConnects(t *testing.T) {
	t.Parallel()
	var sets atomic.Int32
	client := &notifiedClient{newClient(t, startServers(t, 1)[0].Addr), new(int)}
	client.AddHook(pipelineHook(func(cmds []redis.Cmder, _ func() error) error {
		if cmds[0].Name() == "set" {
			sets.Add(1)
		}
		return nil
	}))
	node := redlock.RedisNodeWithHandoffs(client)
	for i := range int32(3) {
		if r := ask(node, redlock.OpAcquire, 0); r.Status != redlock.Others || sets.Load() != i+1 {
			t.Errorf("acquire %d: %+v after %d SETs", i, r, sets.Load())
		}
	}
}
