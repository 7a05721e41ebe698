// Package locktest tests whether a store can be a node of a lock. Run it on your own implementation of redlock.Node:
//
//	func TestNode(t *testing.T) {
//		locktest.Node(t, newNode)
//	}
//
//	func TestLock(t *testing.T) {
//		locktest.Lock(t, func(t testing.TB, n int) (nodes []redlock.Node) {
//			for range n {
//				nodes = append(nodes, newNode(t))
//			}
//			return nodes
//		})
//	}
//
//	func newNode(t testing.TB) redlock.Node {
//		panic("return your node here, over an empty store of its own")
//	}
//
// Keys expire in real time, so this takes a few seconds. Afterwards the stores have no keys, but still have fencing
// tokens.
package locktest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
)

// TTLs of the tests.
const (
	long  = time.Minute            // does not expire during a test
	short = 800 * time.Millisecond // expires during a test
)

// do sends a node a batch of requests.
func do(n redlock.Node, reqs ...*redlock.Request) []redlock.Reply {
	replies := slices.Repeat([]redlock.Reply{{Err: redlock.ErrNoAnswer}}, len(reqs))
	n.Do(reqs, replies)
	return replies
}

// request returns the request that is written as a sign and an owner: +a acquires for owner a,
// ~a extends, and -a releases.
func request(key, text string, ttl time.Duration, fence uint64) *redlock.Request {
	op := map[byte]redlock.Op{'+': redlock.OpAcquire, '~': redlock.OpExtend, '-': redlock.OpRelease}[text[0]]
	return &redlock.Request{Op: op, Key: key, Owner: owner(text[1:]), TTL: ttl, Fence: fence}
}

// owner returns an owner value as long as those of a lock.
func owner(name string) string { return strings.Repeat("0", 32-len(name)) + name }

// OddKeys are keys that a store may refuse or take for each other.
var OddKeys = []string{
	"k", "K", "k ", " k", "k\t", "k\x00", "k\x00\x00", "\x00", "'", `"`, "`", `\`, "k'; DROP TABLE redlock; --", "%", "_", "?", "$1", "{1}", "{now}",
	"straße", "strasse", "e\u0301", "\u00e9", "日本語", "🔒", "\xff\xfe", "null", "NULL", "0", "00", "1e3", "1000",
	strings.Repeat("x", 255), strings.Repeat("x", 256), strings.Repeat("x", 10<<10), strings.Repeat("x", 10<<10-1) + "y",
	"sha256:" + strings.Repeat("0", 64),
}

// wantError ends the test unless err matches want; nil means no error.
func wantError(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%s: error %v, want %v", what, err, want)
	}
}

// status returns what a reply says.
func status(r redlock.Reply) string {
	if r.Status == redlock.Failed {
		return fmt.Sprint("failed: ", r.Err)
	}
	if r.Err != nil {
		return fmt.Sprintf("%v, but Err is still %q", r.Status, r.Err)
	}
	return r.Status.String()
}
