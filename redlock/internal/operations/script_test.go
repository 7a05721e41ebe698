package operations

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"driftlock/internal/testkit"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

var (
	// anyName has what a shell, sed, redis-cli or a hash tag could take for syntax, and bytes that are no text.
	anyName = rapid.Custom(func(t *rapid.T) string {
		parts := []string{"{", "}", "a", " ", `"`, `'`, `\`, `\n`, "&", "/", "*", "$x", ":", "\t", "é", "\xff", "\n"}
		return strings.Join(rapid.SliceOfN(rapid.SampledFrom(parts), 1, 6).Draw(t, "parts"), "")
	})

	// anyToken is near a number at which tokens get another digit, or at which Lua's numbers or int64 end.
	anyToken = rapid.Custom(func(t *rapid.T) uint64 {
		near := rapid.SampledFrom([]uint64{1, 8, 98, 1 << 53, 1 << 60, math.MaxInt64, math.MaxUint64 - 3})
		return near.Draw(t, "near") + rapid.Uint64Range(0, 3).Draw(t, "above")
	})
)

// storeTokens gives each server tokens of its own for many locks, and returns the highest of each. Some servers get none.
func storeTokens(t *testing.T, clients []redis.Cmdable) map[string]uint64 {
	highest := map[string]uint64{}
	names := rapid.SliceOfNDistinct(anyName, 300, 300, redlock.FenceKey).Example(1)
	for i, name := range names {
		highest[name] = 0
		for j, client := range clients {
			if (i+j)%3 != 0 {
				token := anyToken.Example(i*len(clients) + j)
				must(t, client.Set(t.Context(), redlock.FenceKey(name), token, 0).Err())
				highest[name] = max(highest[name], token)
			}
		}
	}
	return highest
}

func wantTokens(t *testing.T, clients []redis.Cmdable, want map[string]uint64) {
	t.Helper()
	for name, token := range want {
		for i, client := range clients {
			got := client.Get(t.Context(), redlock.FenceKey(name)).Val()
			if got != strconv.FormatUint(token, 10) {
				t.Fatalf("server %d has the token %q for %q, want %d", i, got, name, token)
			}
		}
	}
}

// testScript runs both forms of the script. Each server must get exactly the highest token of each lock.
func testScript(t *testing.T, term *terminal, clients []redis.Cmdable) {
	want := storeTokens(t, clients)
	term.paste("bash raise-tokens.sh")
	wantTokens(t, clients, want)

	const highest = 1<<53 + 1
	listed := slices.Concat(slices.Sorted(maps.Keys(want)), []string{"only in the file"})
	listed = slices.DeleteFunc(listed, func(name string) bool { // valkey-cli drops the byte 0xff from its input
		return strings.Contains(name, "\n") || !utf8.ValidString(name) || strings.TrimSpace(name) != name
	})
	for _, name := range listed {
		want[name] = max(want[name], highest+1e9)
	}
	term.save("locks.txt", strings.Join(listed, "\n")) // without a last line break
	term.paste(fmt.Sprint("bash raise-tokens.sh locks.txt ", highest))
	wantTokens(t, clients, want)
}

func TestScriptGivesAllTheHighestToken(t *testing.T) {
	t.Parallel()
	term, servers := newTerminal(t), startServers(t, 3)
	var clients []redis.Cmdable
	for i, s := range servers {
		s.path = fmt.Sprint("/", i)
		clients = append(clients, s.connect(t))
	}
	term.exportServers(servers)
	testScript(t, term, clients)
}

// TestScriptStartsAboveTheDate: the stores have seen no token for a long time, but a paused holder may have a new one.
func TestScriptStartsAboveTheDate(t *testing.T) {
	t.Parallel()
	term, servers := newTerminal(t), startServers(t, 1)
	term.exportServers(servers)
	term.save("locks.txt", "k\n")
	const perSecond, margin = 10_000, 1e9
	least := time.Now().Unix()*perSecond + margin
	term.paste("bash raise-tokens.sh locks.txt 41")
	most := time.Now().Unix()*perSecond + margin
	token, err := servers[0].connect(t).Get(t.Context(), redlock.FenceKey("k")).Int64()
	if err != nil || token < least || token > most {
		t.Errorf("the token is %d, want %d to %d; error: %v", token, least, most, err)
	}
}

// TestScriptLeavesOtherKeysAlone: the servers are shared with an application. The script needs its flags to log in, as a
// user with just the commands that the manual lists.
func TestScriptLeavesOtherKeysAlone(t *testing.T) {
	t.Parallel()
	ctx, term, servers := t.Context(), newTerminal(t), startServers(t, 2)
	first, second := servers[0].connect(t), servers[1].connect(t)
	must(t, first.Set(ctx, "{app:job}:fence", 41, 0).Err())
	must(t, first.Set(ctx, "{app:geo}:fence", 20, time.Hour).Err())
	must(t, second.Set(ctx, "{app:geo}:fence", 500, 0).Err())
	must(t, first.Set(ctx, "{app:cached}:fence", 7, time.Hour).Err())
	must(t, first.HSet(ctx, "{app:shape}:fence", "radius", 3).Err())
	must(t, first.Set(ctx, "{app:job}:count", 9, 0).Err())
	must(t, first.Set(ctx, "{shop}:fence", "a polygon", 0).Err())
	for _, client := range []*redis.Client{first, second} {
		must(t, client.Do(ctx, "acl", "setuser", "operator", "on", ">secret", "~*",
			"+select", "+scan", "+type", "+pttl", "+get", "+set", "+eval").Err())
		must(t, client.Do(ctx, "config", "set", "requirepass", "another").Err()) // open connections stay logged in
	}
	term.exportServers(servers)
	term.export("REDIS_FLAGS", "--user operator --pass secret --no-auth-warning")
	term.export("PATTERN", "{app:*")

	output, err := term.try("bash raise-tokens.sh")
	const left = "Left alone where it has a TTL or is no string: "
	want := left + `"{app:cached}:fence"` + "\n" + left + `"{app:geo}:fence"` + "\n" + left + `"{app:shape}:fence"` + "\n" +
		"Done: all servers have the highest token of 1 locks.\n"
	if err != nil || output != want {
		t.Errorf("the script ends with %v and prints\n%swant\n%s", err, output, want)
	}
	wantTokens(t, []redis.Cmdable{first, second}, map[string]uint64{"app:job": 41})
	if geo := first.Get(ctx, "{app:geo}:fence").Val(); geo != "20" || first.TTL(ctx, "{app:geo}:fence").Val() <= 0 {
		t.Errorf("the key with a TTL is now %q, or has lost its TTL", geo)
	}
	if keys := second.Keys(ctx, "*").Val(); len(keys) != 2 {
		t.Errorf("the second server has the keys %q, want its own and one token", keys)
	}
}

// TestScriptWithACluster has a lock over a cluster of two primaries and a plain server.
func TestScriptWithACluster(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	ctx, term := t.Context(), newTerminal(t)
	primaries := startServers(t, 2, "--cluster-enabled", "yes", "--cluster-node-timeout", "600000")
	first, second := primaries[0].connect(t), primaries[1].connect(t)
	must(t, first.ClusterAddSlotsRange(ctx, 0, 8191).Err())
	must(t, second.ClusterAddSlotsRange(ctx, 8192, 16383).Err())
	host, port, _ := net.SplitHostPort(primaries[1].Addr)
	must(t, first.ClusterMeet(ctx, host, port).Err())
	for _, client := range []*redis.Client{first, second} {
		await(t, "the cluster", func() bool { return strings.Contains(client.ClusterInfo(ctx).Val(), "cluster_state:ok") })
	}
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{primaries[0].Addr}, ReadTimeout: patience})
	defer cluster.Close()

	plain := startServers(t, 1)
	term.exportServers(slices.Concat(primaries, plain))
	testScript(t, term, []redis.Cmdable{cluster, plain[0].connect(t)})
}

// TestScriptReportsFailures: the script never says "Done" unless all servers have the tokens.
func TestScriptReportsFailures(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const key = "{k}:fence"
	for name, c := range map[string]struct {
		spoil []any // a command for the first or the second server
		on    int
		args  string
		locks string // "": one name
		says  string
	}{
		"a server is down":    {spoil: []any{"shutdown", "nosave"}, says: "Could not connect"},
		"a password is amiss": {spoil: []any{"config", "set", "requirepass", "secret"}, says: "NOAUTH"},
		"GET is forbidden":    {spoil: []any{"acl", "setuser", "default", "-get"}, says: "FAILED"},
		"a server is full":    {spoil: []any{"config", "set", "maxmemory", "1"}, on: 1, says: "OOM"},
		"a key is no token":   {spoil: []any{"set", key, "many"}, says: "no token in " + key},
		"the file is missing": {args: "missing.txt 41", says: "missing.txt"},
		"no token is found":   {spoil: []any{"move", key, 2}, says: "the database of your clients"},
		"the file is empty":   {args: "/dev/null 41", says: "is missing or empty"},
		"names are padded":    {args: "locks.txt 41", locks: " k\n", says: "white space"},
		"lines end with CRLF": {args: "locks.txt 41", locks: "k\r\n", says: "white space"},
		"HIGHEST is empty":    {args: `locks.txt ""`, says: "is no token"},
		"HIGHEST is too high": {args: "locks.txt 9223372036854775807", says: "is no token"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, term, servers := t.Context(), newTerminal(t), startServers(t, 2)
			must(t, servers[0].connect(t).Set(ctx, key, 41, 0).Err())
			if c.spoil != nil {
				servers[c.on].connect(t).Do(ctx, c.spoil...) // a shutdown has no reply
			}
			term.save("locks.txt", cmp.Or(c.locks, "k\n"))
			term.exportServers(servers)
			output, err := term.try("bash raise-tokens.sh " + c.args)
			if err == nil || strings.Contains(output, "Done") || !strings.Contains(output, c.says) {
				t.Errorf("want a failure that says %q, got %v:\n%s", c.says, err, output)
			}
		})
	}
}
