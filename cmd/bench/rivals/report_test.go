package rivals

import (
	"context"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
	"driftlock/sim/internal/base/catalog"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/space"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A contender is a lock that the report compares.
type contender struct {
	name   string
	opt    sim.Option // nil: driftlock
	one    bool       // it is made for one server
	factor string     // the drift factor that it uses, without a buffer; "": that of the scenario
}

var contenders = []contender{
	{"driftlock", nil, false, ""},
	{"redsync", redsyncWaits, false, "0.01"},
	{"redsync-failfast", redsyncReturn, false, "0.01"},
	{"driftlock, 1 server", nil, true, ""},
	{"redislock", redislockOne, true, "0"},
}

const reportFile = "README.md"

// seeds is how many scenarios of each space the searches run.
const seeds = 100

// TestCatalogue checks the report's table of known failures.
func TestCatalogue(t *testing.T) {
	text, err := os.ReadFile(reportFile)
	if err != nil {
		t.Fatal(err)
	}
	if table := catalogueTable(t); !recorded.Rewriting() && !strings.Contains(string(text), table) {
		recorded.Differs(t, reportFile, "its table is now\n%s", table)
	}
}

// TestFound checks that the locks still break, as the report says, in the scenarios that the
// searches have found.
func TestFound(t *testing.T) {
	if recorded.Rewriting() {
		t.Skip("TestReport writes the report")
	}
	text, err := os.ReadFile(reportFile)
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("testdata/found-*.json")
	for _, file := range files {
		c, broken, ok := breaksIn(strings.TrimSuffix(filepath.Base(file), ".json"))
		if !ok {
			t.Errorf("%s is named after no contender", file)
			continue
		}
		if line := line(t, c, filepath.Base(file), broken.String()); !strings.Contains(string(text), line) {
			t.Errorf("%s: README.md does not say\n%s", file, line)
		}
	}
	if len(files) == 0 {
		t.Error("nothing found")
	}
}

// breaksIn returns the lock that breaks in a file that a search has found, and the promise that
// it breaks. The file is named after them: found-SPACE-LOCK-PROMISE.
func breaksIn(name string) (c contender, broken sim.Invariant, ok bool) {
	name, ok = strings.CutPrefix(name, "found-")
	_, name, _ = strings.Cut(name, "-")
	for _, c := range contenders {
		if what, is := strings.CutPrefix(name, c.name+"-"); ok && is && broken.UnmarshalText([]byte(what)) == nil {
			return c, broken, true
		}
	}
	return contender{}, 0, false
}

// TestReport checks the whole report, with its searches. It takes about a minute.
func TestReport(t *testing.T) {
	if !recorded.Rewriting() && os.Getenv("DRIFTLOCK_LONG") == "" {
		t.Skip("takes a minute: set DRIFTLOCK_LONG=1")
	}
	var b strings.Builder
	fmt.Fprint(&b, head)
	b.WriteString(catalogueTable(t))
	fmt.Fprintf(&b, searchHead, seeds)
	table, found := searches(t)
	b.WriteString(table)
	b.WriteString(found)
	recorded.File(t, reportFile, b.String())
}

func (c contender) runner(t *testing.T) *sim.Runner {
	if c.opt == nil {
		return sim.NewRunner()
	}
	return sim.NewRunner(simtest.InBubble(t), c.opt)
}

// fit adapts a scenario to the contender. It removes the flaws of a flawed lock. For a rival,
// it sets the drift factor to what the rival allows for, and the clients' clocks right. For a
// lock that is made for one server, it keeps only the first node. Starvation is not checked,
// because that depends on the retry settings.
func (c contender) fit(sc sim.Scenario) sim.Scenario {
	sc.Lock.Kind, sc.Lock.Flaws, sc.Expect, sc.Live = "", nil, nil, nil
	if c.factor != "" { // too-much-drift is judged by what the lock itself allows for
		sc.Lock.Factor, sc.Lock.Buffer = c.factor, 0
		trueClients(&sc)
	}
	if !c.one {
		return sc
	}
	gone := func(name string) bool {
		return slices.ContainsFunc(sc.Nodes[1:], func(n scenario.Node) bool { return n.Name == name })
	}
	sc.Faults = slices.DeleteFunc(slices.Clone(sc.Faults), func(f scenario.Fault) bool { return gone(f.On) })
	net := &sc.Network
	net.Rules = slices.Clone(net.Rules)
	net.Rules = slices.DeleteFunc(net.Rules, func(r network.Rule) bool { return gone(r.From) || gone(r.To) })
	net.Cuts = slices.Clone(net.Cuts)
	for i := range net.Cuts {
		cut := &net.Cuts[i]
		cut.From = slices.DeleteFunc(slices.Clone(cut.From), gone)
		cut.To = slices.DeleteFunc(slices.Clone(cut.To), gone)
	}
	net.Cuts = slices.DeleteFunc(net.Cuts, func(c network.Cut) bool { return len(c.From) == 0 || len(c.To) == 0 })
	paths := net.Paths
	net.Paths = nil
	for k, v := range paths {
		from, to, _ := strings.Cut(k, ">")
		if !gone(from) && !gone(to) {
			if net.Paths == nil {
				net.Paths = map[string]network.Path{}
			}
			net.Paths[k] = v
		}
	}
	sc.Nodes = slices.Clone(sc.Nodes[:1])
	sc.Nodes[0].Alias = ""
	return sc
}

// trueClients sets the clocks of all clients right. In a bubble, package time always is.
func trueClients(sc *sim.Scenario) {
	sc.Clients, sc.Faults = slices.Clone(sc.Clients), slices.Clone(sc.Faults)
	for i := range sc.Clients {
		sc.Clients[i].Clock = scenario.Clock{}
	}
	client := func(f scenario.Fault) bool {
		return slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == f.On })
	}
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool {
		return client(f) && slices.Contains([]string{"step", "rate", "freeze"}, f.Kind)
	})
	for i := range sc.Faults {
		if f := &sc.Faults[i]; f.Kind == "suspend" {
			f.Kind = "pause"
		}
	}
	joinPauses(sc)
}

// joinPauses joins pauses that overlap, which a scenario must not have.
func joinPauses(sc *sim.Scenario) {
	var faults []scenario.Fault
	for _, f := range sc.Faults {
		i := slices.IndexFunc(faults, func(o scenario.Fault) bool {
			return f.Kind == "pause" && o.Kind == "pause" && f.On == o.On && f.At < o.At+o.For && o.At < f.At+f.For
		})
		if i < 0 {
			faults = append(faults, f)
			continue
		}
		o := &faults[i]
		end := max(o.At+o.For, f.At+f.For)
		o.At = min(o.At, f.At)
		o.For = end - o.At
	}
	sc.Faults = faults
}

// unequal reports whether a scenario needs something that the rivals don't have: a clock that
// can be wrong, because package time is always right in a bubble; fence numbers; or automatic
// renewal.
func unequal(sc *sim.Scenario) bool {
	client := func(name string) bool {
		return slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == name })
	}
	return sc.Lock.Fencing ||
		slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool {
			return c.Clock != (scenario.Clock{}) || slices.ContainsFunc(c.Steps, func(s scenario.Step) bool { return s.Do == "watch" })
		}) ||
		slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool {
			return client(f.On) && slices.Contains([]string{"suspend", "step", "rate", "freeze"}, f.Kind)
		})
}

func cell(v *sim.Verdict) string {
	if v.OK() {
		return "held"
	}
	var list []string
	for _, i := range v.Broken() {
		list = append(list, i.String())
	}
	text := strings.Join(list, " ")
	if len(v.Bugs()) == 0 {
		text = "(" + text + ")"
	}
	return text
}

// catalogueTable returns the table of known failures. It has a row for each scenario in which a
// lock violates an invariant by its own fault. The log has the rows of all scenarios.
func catalogueTable(t *testing.T) string {
	var b strings.Builder
	b.WriteString("| scenario |")
	for _, c := range contenders {
		fmt.Fprintf(&b, " %s |", c.name)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(contenders)) + "\n")
	entries, err := catalog.Files.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	held, faulty, equal := make([]int, len(contenders)), make([]int, len(contenders)), 0
	var runners []*sim.Runner
	for _, c := range contenders {
		r := c.runner(t)
		defer r.Close()
		runners = append(runners, r)
	}
	for _, e := range entries {
		text, _ := catalog.Files.ReadFile(e.Name())
		sc, err := scenario.Parse(e.Name(), text)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(sc.Name, "-strict") {
			continue // the same scenario with another expiry
		}
		line, hasBug, counts := "| "+sc.Name, false, !unequal(&sc)
		if counts {
			equal++
		} else {
			line += " †"
		}
		line += " |"
		for i, c := range contenders {
			if _, err := runners[i].Run(c.fit(sc)); err != nil {
				t.Fatalf("%s with %s: %v", sc.Name, c.name, err)
			}
			v := runners[i].Check()
			hasBug = hasBug || len(v.Bugs()) > 0
			if counts && v.OK() {
				held[i]++
			}
			if counts && len(v.Bugs()) > 0 {
				faulty[i]++
			}
			line += " " + cell(v) + " |"
		}
		t.Log(line)
		if hasBug {
			b.WriteString(line + "\n")
		}
	}
	total := func(what string, n []int) {
		fmt.Fprintf(&b, "| **%s** |", what)
		for _, n := range n {
			fmt.Fprintf(&b, " %d |", n)
		}
		b.WriteString("\n")
	}
	total(fmt.Sprintf("held (of %d without †)", equal), held)
	total("broke without brackets", faulty)
	return b.String()
}

// searches runs random scenarios of each space, and returns a table of what broke and a list of
// examples.
func searches(t *testing.T) (table, found string) {
	var b, f strings.Builder
	b.WriteString("| kind | lock | runs that broke | although every assumption held |\n|---|---|---|---|\n")
	for _, sp := range []sim.Space{sim.DriftCovered(), sim.Tame(), sim.Faulty()} {
		for _, c := range contenders {
			r := c.runner(t)
			broken := 0
			bugs := map[sim.Invariant]int{}
			for seed := range uint64(seeds) {
				sc := c.fit(sim.Generate(sp, seed))
				if _, err := r.Run(sc); err != nil {
					t.Fatalf("%s:%d with %s: %v", sp.Name(), seed, c.name, err)
				}
				v := r.Check()
				if !v.OK() {
					broken++
				}
				for _, i := range v.Broken() {
					if slices.ContainsFunc(v.Bugs(), func(x sim.Violation) bool { return x.Invariant == i }) {
						if bugs[i]++; bugs[i] == 1 && c.opt != nil {
							f.WriteString(keep(t, sp, c, sc, i))
						}
					}
				}
			}
			r.Close()
			var list []string
			for _, i := range []sim.Invariant{scenario.TwoHolders, scenario.TrustedTooLong, scenario.StaleWrite, scenario.Starvation, scenario.WrongOwner, scenario.WrongResult, scenario.LeftoverKey} {
				if bugs[i] > 0 {
					list = append(list, fmt.Sprintf("%v %d", i, bugs[i]))
				}
			}
			fmt.Fprintf(&b, "| %s | %s | %d | %s |\n", sp.Name(), c.name, broken, strings.Join(list, ", "))
		}
	}
	if f.Len() > 0 {
		return b.String(), foundHead + f.String()
	}
	return b.String(), ""
}

// keep returns the line of the report about a scenario that a search has found. Under .ci/record,
// it first makes the scenario small and writes it to testdata.
func keep(t *testing.T, sp sim.Space, c contender, sc sim.Scenario, i sim.Invariant) string {
	name := fmt.Sprintf("found-%s-%s-%v.json", sp.Name(), strings.ReplaceAll(strings.ReplaceAll(c.name, ",", ""), " ", "-"), i)
	path := filepath.Join("testdata", name)
	if recorded.Rewriting() {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		small, err := search.Shrink(ctx, space.Space(sim.Space{}), sc, i, simtest.InBubble(t), c.opt)
		if err != nil {
			t.Logf("%s: %v", name, err)
			small = sc
		}
		small.Name, small.About = strings.TrimSuffix(name, ".json"), fmt.Sprintf("%[2]s breaks in this random scenario (%[1]s), which was made as small as possible.", sp.Name(), c.name)
		if err := os.WriteFile(path, small.AppendJSON(nil), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return line(t, c, name, i.String())
}

// line returns the line of the report about a file in testdata.
func line(t *testing.T, c contender, name, invariant string) string {
	small, err := sim.Load(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	v, err := sim.Test(small, simtest.InBubble(t), c.opt)
	text := ""
	for _, x := range v.Violations {
		if x.Invariant.String() == invariant {
			text = x.Text
			break
		}
	}
	if err != nil || text == "" {
		t.Errorf("%s: %s does not break (%v)", name, invariant, err)
	}
	text = strings.NewReplacer("had expired 0s before", "expired at that moment", "had ended 0s before", "ended at that moment").Replace(text)
	return fmt.Sprintf("- %s, `testdata/%s`: %s\n", c.name, name, text)
}
