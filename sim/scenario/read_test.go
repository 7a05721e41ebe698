package scenario

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/sim/network"
)

// good is a scenario with a bit of everything. Each test breaks it in one place.
const good = `{
  "version": 1,
  "name": "good",
  "seed": 7,
  "until": "30s",
  "lock": {"ttl": "10s", "factor": "0.01", "buffer": "2ms", "node_timeout": "50ms", "give_up": "5s", "retry": {"tries": 3, "max": "1s", "outage": "3s"}},
  "nodes": [
    {"name": "A", "clock": {"rate": "200/199", "offset": "-3.000001ms"}, "expiry": "non-strict"},
    {"name": "B", "persistence": "everysec"},
    {"name": "C", "quarantine": "10s", "quarantine_on": "wall"}
  ],
  "clients": [
    {"name": "c1", "clock": {"rate": "-200ppm"}, "lives": "wall", "repeat": 2, "steps": [
      {"do": "acquire", "key": "k"},
      {"do": "hold", "key": "k", "percent": 100},
      {"do": "extend", "key": "k", "ttl": "20s"},
      {"do": "release", "key": "k"},
      {"do": "sleep", "for": "1s"}
    ]},
    {"name": "c2"}
  ],
  "resources": [{"name": "S", "fenced": true}],
  "network": {
    "request": {"delay": {"min": "1ms"}},
    "reply": {"delay": {"law": "uniform", "min": "1ms", "max": "2ms"}, "loss_ppm": 10, "slow_ppm": 20, "slow_by": "1s", "slow_for": "2s"},
    "paths": {"c1>A": {"delay": {"min": "3ms"}}},
    "cuts": [{"from": ["c1"], "to": ["C"]}],
    "rules": [{"from": "c1", "to": "B", "nth": 3, "late": "700ms"}, {"to": "S", "drop": true}],
    "quiet_from": "20s"
  },
  "faults": [
    {"kind": "rate", "on": "A", "at": "1s", "for": "1s", "rate": "13/12"},
    {"kind": "crash", "on": "B", "at": "1s", "for": "1s", "by": "1.5s", "refuse": true},
    {"kind": "step", "on": "c1", "at": "2s", "by": "-1s"}
  ],
  "expect": {"ok": false, "breaks": ["two-holders", "trusted-too-long"], "margin": "-1.000001ms"}
}`

func TestParseGood(t *testing.T) {
	t.Parallel()
	sc, err := Parse("good.json", []byte(good))
	if err != nil {
		t.Fatal(err)
	}
	if sc.Nodes[0].Clock.Rate.String() != "200/199" || sc.Clients[0].Steps[1].Percent != 100 || sc.Network.Rules[0].Nth != 3 ||
		time.Duration(*sc.Expect.Margin) != -1_000_001 {
		t.Errorf("%+v", sc)
	}
	once := sc.AppendJSON(nil)
	again, err := Parse("again.json", once)
	if err != nil {
		t.Fatal(err)
	}
	if twice := again.AppendJSON(nil); string(twice) != string(once) {
		t.Errorf("printing, reading and printing again gives another text:\n%s\n%s", once, twice)
	}
	if bare := strings.Join(strings.Fields(good), ""); bare != strings.Join(strings.Fields(string(once)), "") {
		t.Errorf("something was lost or added:\n%s", once)
	}
}

// TestPrintIsCanonical: a scenario always has the same text, in whatever order its paths were
// added.
func TestPrintIsCanonical(t *testing.T) {
	t.Parallel()
	sc, err := Parse("good.json", []byte(good))
	if err != nil {
		t.Fatal(err)
	}
	var want []byte
	for range 10 {
		sc.Network.Paths = map[string]network.Path{}
		for _, name := range []string{"c1>A", "A>c1", "c1>B", "B>c1", "c2>A", "A>c2", "c2>B", "B>c2", "c1>C", "C>c1"} {
			sc.Network.Paths[name] = network.Path{Delay: network.Delay{Min: 1}}
		}
		got := sc.AppendJSON(nil)
		if want != nil && !bytes.Equal(got, want) {
			t.Fatalf("printed as\n%s\nand as\n%s", want, got)
		}
		want = got
	}
	if rest := sc.AppendJSON([]byte("before\n")); !bytes.Equal(rest, append([]byte("before\n"), want...)) {
		t.Error("AppendJSON changes what was in the slice")
	}
}

// TestParseBad: the error for a broken text names the file, the field, and what is allowed.
func TestParseBad(t *testing.T) {
	t.Parallel()
	const step = `"kind": "step", "on": "c1", "at": "2s", "by": "-1s"`
	for _, c := range []struct{ old, new, want string }{
		// What is no scenario.
		{good, ``, `empty`},
		{good, `[]`, `got [, want an object {…}`},
		{`"seed": 7,`, `"seed": 7`, `line 5: invalid character '"' after object value`},
		{`"seed": 7`, `"seed": 7, "seed": 8`, `seed: line 4: duplicate object member name`},
		{`"version": 1,`, ``, `version: missing`},
		{`"version": 1,`, `"version": 2, "new": {},`, `version: 2: this program reads version 1`},
		{`"clock": {"rate": "-200ppm"}`, `"clcok": {"rate": "-200ppm"}`, `clients[0].clcok: no such field (did you mean "clock"?); allowed are name, host, store, user, clock, lives, start, repeat, steps`},
		{`"expiry"`, `"expires"`, `nodes[0].expires: no such field (did you mean "expiry"?); allowed are name, alias, clock, expiry, persistence, quarantine, quarantine_on`},
		{`"until": "30s"`, `"until": "30"`, `until: missing unit in duration "30"`},
		{`"until": "30s"`, `"until": 30`, `until: missing unit in duration "30"`},
		{`"seed": 7`, `"seed": -7`, `seed: "-7": must be a whole number from 0`},
		{`"0.01"`, `"1,000ppm"`, `lock.factor: "1,000ppm" is ambiguous`},
		{`"lock": {`, `"lock": [{}], "x": {`, `lock: got [, want an object {…}`},
		{`"-200ppm"`, `"fast"`, `clients[0].clock.rate: "fast" is no rate`},
		{`["two-holders", "trusted-too-long"]`, `["I8"]`, `expect.breaks[0]: unknown invariant "I8": use one of two-holders, trusted-too-long,`},
		{`"seed": 7`, `"clock_bound": {"drift_ppm": "-5"}`, `clock_bound.drift_ppm: -5: must be from 0`},
		{`"-200ppm"`, `0.05`, `clients[0].clock.rate: 0.05 is ambiguous`},
		{`"0.01"`, `.01`, `lock.factor: line 6: invalid character '.' at start of value: the file is JSON`},
		// The lock and the network.
		{`"until": "30s"`, `"until": "-30s"`, `until: -30s: must be from 1ns to 720h0m0s`},
		{`"ttl": "10s", `, ``, `lock.ttl: missing`},
		{`"seed": 7`, `"seed": 7, "Seed": 8`, `Seed: line 4: duplicate`},
		{`"seed": 7`, `"factor": 0.1`, `factor: no such field (did you mean "lock.factor"?)`},
		{`"seed": 7`, "/*\n*/ 'seed': 7", `line 5: invalid character '\'' at start of value: names and text need`},
		{`"seed": 7`, `"seed": 7 # mine`, `line 4: invalid character '#' after object value (expecting ',' or '}'): a comment begins with //`},
		{good, "{\x00}\x00", `line 1: invalid character '\x00' at start of value: save the file as UTF-8`}, // UTF-16 without a mark
		{good, `{"version": 1, "lock": {"ttl": "1s"}}`, `network: missing: how long messages take`},
		{`"lock": {`, `"lock": {"kind": "redloc", `, `lock.kind: "redloc" is not one of redlock, flawed (did you mean "redlock"?)`},
		{`"0.01"`, `"1"`, `lock.factor: "1": must be from 0 to below 1`},
		{`"ttl": "10s"`, `"ttl": "999us"`, `lock.ttl: 999µs: must be from 1ms to 720h0m0s`},
		{`"ttl": "10s"`, `"ttl": "2.9ms"`, `lock.ttl: 2.9ms: -20µs is left of it after the factor 0.01 and the buffer 2ms`},
		{`"retry": {"tries": 3, "max": "1s", "outage": "3s"}`, `"retry": {"max": "0s"}`, `lock.retry.max: 0s: must be from 1ns to 720h0m0s`},
		{`"to": ["C"]`, `"to": ["D"]`, `network.cuts[0].to[0]: no machine "D"`},
		{`"min": "3ms"`, `"min": "2000h"`, `network.paths["c1>A"].delay.min: 2000h0m0s: must be from 0s to 720h0m0s`},
		// Machines and steps.
		{`"-200ppm"`, `"101"`, `clients[0].clock.rate: 101: must be from 1/100 to 100`},
		{`"name": "c2"`, `"name": "A"`, `nodes[0].name: "A" is the name of another machine already`},
		{`"name": "B"`, `"name": "B>C"`, `nodes[1].name: "B>C": must have 1 to 64 letters, digits`},
		{`"name": "C"`, `"name": "C", "alias": "B"`, `nodes[2].alias: "B": an alias has the name of another server, its own, and nothing else`},
		{`"do": "extend"`, `"do": "exten"`, `clients[0].steps[2].do: "exten" is not one of acquire, delete, exit, extend,`},
		{`"do": "acquire", "key": "k"`, `"do": "acquire"`, `clients[0].steps[0].key: missing for acquire`},
		{`"do": "acquire", "key": "k"`, `"do": "acquire", "key": "k", "for": "1s"`, `clients[0].steps[0].for: not allowed for acquire`},
		{`"do": "release", "key": "k"`, `"do": "release", "key": "j"`, `clients[0].steps[3].key: no step before this one acquires "j"`},
		{`"do": "release", "key": "k"`, `"do": "write", "key": "k", "to": "T"`, `clients[0].steps[3].to: "T" is not one of S`},
		{`, "percent": 100`, ``, `clients[0].steps[1].for: a hold takes either for or percent`},
		{`"percent": 100`, `"percent": 101`, `clients[0].steps[1].percent: 101: must be from 0 to 100`},
		{`"ttl": "20s"`, `"ttl": "1ms"`, `clients[0].steps[2].ttl: 1ms: -1.01ms is left of it`},
		// Faults.
		{`"kind": "step"`, `"kind": "stpe"`, `faults[2].kind: "stpe" is not one of blackout, crash, freeze, pause, rate, reset, shutdown, step, suspend (did you mean "step"?)`},
		{`"on": "A"`, `"on": "a"`, `faults[0].on: "a": must be a client, or a server that is no alias (did you mean "A"?)`},
		{`"at": "2s"`, `"at": "31.1s"`, `faults[2].at: 31.1s: must be from 0s to 31s`},
		{`"for": "1s", "rate"`, `"rate"`, `faults[0].for: missing for rate`},
		{`, "rate": "13/12"`, `, "rate": "200/199"`, `faults[0].rate: 200/199: the clocks of A run at that rate anyway`},
		{`"by": "-1s"`, `"by": "-90000h"`, `faults[2].by: -90000h0m0s: must be from -87600h0m0s to 87600h0m0s`},
		{`"persistence": "everysec"`, `"persistence": "always"`, `faults[1].by: only a server with persistence everysec or snapshot`},
		{step, `"kind": "crash", "on": "c1", "at": "2s", "refuse": true`, `faults[2].refuse: not allowed for crash`},
		{step, `"kind": "crash", "on": "B", "at": "1.5s", "for": "1s"`, `faults[2].at: 1.5s: this crash overlaps with that of faults[1]`},
		{step, step + `}, {"kind": "step", "on": "c1", "at": "3s", "by": "87600h"`, `faults[3].by: c1 jumps by more than 87600h0m0s in all`},
		{`"ok": false`, `"ok": true`, `expect.breaks: list the violated invariants`},
	} {
		before, after, ok := strings.Cut(good, c.old)
		if !ok {
			t.Fatalf("%q does not occur", c.old)
		}
		_, err := Parse("some/x.json", []byte(before+c.new+after))
		lines := strings.Split(fmt.Sprint(err), "\n")
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "some/x.json: "+c.want) }) {
			t.Errorf("%s: %v\nwant %s", c.new, err, c.want)
		}
		if slices.ContainsFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "some/x.json: ") }) {
			t.Errorf("a line does not name the file: %v", err)
		}
	}
}

func TestLoad(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.json")
	if _, err := Load(file); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), file) {
		t.Errorf("the error for a missing file: %v", err)
	}
	if _, err := Load(filepath.Dir(file)); err == nil || !strings.Contains(err.Error(), filepath.Dir(file)) {
		t.Errorf("the error for a folder: %v", err)
	}
	if err := os.WriteFile(file, []byte(good), 0o666); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(file); err != nil {
		t.Error(err)
	}
}
