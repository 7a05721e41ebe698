package lookup

import (
	"fmt"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/cmd/replay/internal/cli"
	"driftlock/internal/lock/defaults"
	"driftlock/redlock"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"driftlock/sim/spell"
)

// DefaultSpace is the space of a plain search.
const DefaultSpace = "handover"

// A Space is a space under the name that the command line has for it.
type Space struct {
	Name, About string
	Space       space.Space
}

// Generate returns the scenario of a seed.
func (s Space) Generate(seed uint64) scenario.Scenario {
	sc := space.Generate(s.Space, seed)
	sc.Name, sc.About = fmt.Sprintf("%s-%d", s.Name, seed), s.About
	return sc
}

// Spaces returns all spaces, the default first.
func Spaces() []Space {
	all := []Space{handover()}
	for _, sp := range space.Spaces() {
		all = append(all, Space{sp.Name(), sp.About(), sp})
	}
	return all
}

// handover has the lock's default settings, and clocks that may be beyond them. A rival keeps asking
// while the first lease ends, so that a lease whose validity is too long shows as two holders.
func handover() Space {
	const ttl = 10 * time.Second
	acquire, release := scenario.Step{Do: "acquire", Key: "k"}, scenario.Step{Do: "release", Key: "k"}
	hold := func(percent int) scenario.Step { return scenario.Step{Do: "hold", Key: "k", Percent: percent} }
	wait := scenario.Step{Do: "sleep", For: clock.Duration(ttl * 98 / 100)}
	sp := space.Drift(10_000*clock.PPM).TTL(ttl).Factor(defaults.Factor).Buffer(redlock.DefaultDriftBuffer).
		Clients(2, 2).Without("loss").Without("cut").Latency(0, time.Millisecond).
		Retry(0, 10*time.Millisecond, 50*time.Millisecond).
		Edit(func(sc *scenario.Scenario) {
			holder, rival := &sc.Clients[0], &sc.Clients[1]
			holder.Repeat, holder.Steps = 0, []scenario.Step{acquire, hold(100)}
			rival.Repeat, rival.Steps = 0, []scenario.Step{wait, acquire, hold(50), release}
		})
	const about = "one client waits for another's lock, with the default drift factor, a TTL of 10s, " +
		"and clocks within ±1% of true time"
	return Space{DefaultSpace, about, sp}
}

// FindSpace returns the space of that name.
func FindSpace(name string) (Space, error) {
	switch name = cli.Keyword(name); name {
	case "aof", "snapshot", "quarantine": // former spaces, which are now part of this one
		name = "crash"
	case "brink", "canary":
		return Space{}, cli.Removed("the space "+name, "use drift-wide")
	}
	var names []string
	for _, s := range Spaces() {
		if s.Name == name {
			return s, nil
		}
		names = append(names, s.Name)
	}
	return Space{}, fmt.Errorf("no space is called %.40q%s; choose one of %s",
		name, spell.Hint(name, names), strings.Join(names, ", "))
}
