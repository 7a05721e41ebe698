package replay

import (
	"fmt"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

func TestTextOfTheUserStaysText(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"run", "a\x1b[35m\nb.json"}, `a\x1b[35m\nb.json: no such file`},
		{[]string{"tune", "--measured=a\n::notice::b"}, `a\n::notice::b`},
		{[]string{"run", "chrony-slew", "--set", "about=::notice::a"}, "\n" + `\::notice::a`},
		{[]string{"run", "chrony-slew", "--html", "a\x1b.html"}, `Picture: a\x1b.html`},
	} {
		var out strings.Builder
		execute(c.args, &out, &out)
		if text := out.String(); !strings.Contains(text, c.want) || strings.Contains(text, "\x1b") {
			t.Errorf("replay %q prints %q, want %q", c.args, text, c.want)
		}
	}
}

func TestJobsIsACount(t *testing.T) {
	expect(t, "search --space drift --seeds 2 --jobs 1k", 0)
}

func TestRecordThatWouldFillTheMemoryIsRefused(t *testing.T) {
	testkit.Thorough(t)
	t.Chdir(t.TempDir())
	expect(t, "search --space drift --seeds 2 --records r.jsonl", 0)
	head, _, _ := strings.Cut(contentOf(t, "r.jsonl"), `"findings":[`)
	create(t, "r.jsonl", head+`"findings":[`+strings.Repeat("{},", 200_000)+"{}]}}")
	expect(t, "merge r.jsonl", 2, "at most 16 times its size in memory")
}

func TestMoreMeasuredServersThanALockHas(t *testing.T) {
	t.Chdir(t.TempDir())
	var servers []string
	for i := range 65 {
		servers = append(servers, fmt.Sprintf(`{"name": "db:%d", "rate_ppm": {"value": 1}}`, i))
	}
	create(t, "m.json", `{"format": "driftlock-clocks-1", "for": "4s", "servers": [`+strings.Join(servers, ",")+"]}")
	expect(t, "tune --measured m.json", 2, "has 65 servers", "at most 64", "--nodes 5")
	expect(t, "tune --measured m.json --nodes 1 --runs 1", 0)
}

func TestStepsWithoutAServer(t *testing.T) {
	t.Chdir(t.TempDir())
	create(t, "s.json", `{"version": 1, "until": "10s", "service": {"recovery": "2s", "shutdown": "5s"}, "lock": {"ttl": "10s"},
		"nodes": [], "network": {}, "clients": [{"name": "c1", "steps": [{"do": "sleep", "for": "1s"}]}]}`)
	for _, command := range []string{"run s.json", "shrink s.json", "diff s.json --set until=11s"} {
		expect(t, command, 2, "replay: nodes: the clients' steps use a lock, which needs a server")
	}
}
