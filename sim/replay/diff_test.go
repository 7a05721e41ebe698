package replay

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestDiff(t *testing.T) {
	out := expect(t, "diff chrony-slew --set lock.factor=0.17", 1, "lock.factor: 0.01 → 0.17", "margin of a lease is -", "has released it at the deadline",
		"Only one run violates trusted-too-long", "c1 no longer trusts")
	if lines := strings.Count(out, "\n"); lines > 40 {
		t.Errorf("%d lines do not fit on a screen:\n%s", lines, out)
	}
	expect(t, "diff doc-reply-after-12s --set lock.ttl=30s", 1, "Lock result 1 of c1 differs",
		`A: acquire "k": too little validity left`, `B: acquire "k": ok`, "c1 gets the lock")
	expect(t, "diff doc-three-of-five --set clients.c2.steps=[]", 1, "Lock result 1 of c2 differs", "B: no further result")
	expect(t, "diff doc-pause-30s doc-fenced-off", 1, "lock.fencing: absent → true", "resources.S.fenced", "S refuses the write")

	// Run B has another violation than the one that is compared.
	expect(t, "diff handover:4711 --set lock.factor=0.015", 1, "violates trusted-too-long;", "Run B: no two-holders")

	// Times do not count.
	expect(t, "diff doc-three-of-five --set network.reply.delay.min=1ms", 0, "c1 (2 in all) and c2 (2 in all)", "The verdicts are the same")
	expect(t, "diff drift-wide:0 drift-wide:0", 0, "the scenarios are the same")

	expect(t, "diff chrony-slew", 2, "two scenarios, or one and --set")
	expect(t, "diff chrony-slew slow-clock g4-slew", 2, "at most two")
	expect(t, "diff chrony-slew nonesuch", 2, "no such file")
}

// The paths of the fields are those of --set, so setting them all makes A into B.
func TestDiffAsJSON(t *testing.T) {
	var c struct {
		Same   bool
		Runs   struct{ A, B struct{ Broken []string } }
		Fields []struct {
			Path string
			B    json.RawMessage
		}
	}
	out := expect(t, "diff doc-pause-30s doc-fenced-off --json", 1)
	if err := json.Unmarshal([]byte(out), &c); err != nil || c.Same || !slices.Equal(c.Runs.A.Broken, []string{"stale-write"}) {
		t.Fatal(err, out)
	}
	line := "diff doc-fenced-off doc-pause-30s"
	for _, f := range c.Fields {
		line += " --set " + f.Path + "=" + string(f.B)
	}
	expect(t, line, 0, "the scenarios are the same")
}
