package replay

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"

	"github.com/redis/go-redis/v9"
)

// TestAdviceForPersistenceKeepsTheData follows the warning step by step, on a server that has only snapshots. After a
// crash, the server must have all its keys and get no warning. The checklist must have the same steps.
func TestAdviceForPersistenceKeepsTheData(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, real := t.Context(), testservers.New(t, testservers.Redis, testservers.WithConfigFile)
	client := redis.NewClient(&redis.Options{Addr: real.Addr})
	defer client.Close()
	must(client.Set(ctx, "in the snapshot", 41, 0).Err())
	must(client.Save(ctx).Err())

	var before, after server
	before.inspect(ctx, client)
	checklist, err := os.ReadFile("../../docs/lock.md")
	must(err)
	for _, step := range regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(strings.Join(before.Warnings, ""), -1) {
		if !strings.Contains(string(checklist), step[0]) {
			t.Errorf("the checklist lacks %s", step[0])
		}
		if isField := strings.Contains(step[1], ":"); !isField {
			var command []any
			for word := range strings.FieldsSeq(step[1]) {
				command = append(command, word)
			}
			must(client.Do(ctx, command...).Err())
			continue
		}
		for end := time.Now().Add(time.Minute); !strings.Contains(client.Info(ctx, "persistence").Val(), step[1]); {
			if time.Now().After(end) {
				t.Fatalf("INFO never has %s", step[1])
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	must(client.Set(ctx, "written later", 42, 0).Err())

	real.Kill()
	must(real.Run())
	after.inspect(ctx, client)
	if keys := client.Keys(ctx, "*").Val(); len(keys) != 2 || len(after.Warnings) > 0 {
		t.Errorf("after following %q, the server has the keys %q and the warnings %q", before.Warnings, keys, after.Warnings)
	}
}
