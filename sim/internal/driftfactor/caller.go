package driftfactor

// A Caller is the interface through which the user has asked. Advice uses its names for the settings.
type Caller uint8

const (
	Command    Caller = iota // "replay tune" or "replay measure"
	Experiment               // tune.Experiment
	GoQuestion               // tune.Question
)

// names is what an interface calls the settings that advice may mention.
type names struct {
	drift, step, blackout, timeout string

	clock, clockError string
	limitedChrony     string // the clock chrony-limited
	buffer            string // comes before a duration
	findsTTL          string // a clause on how to get a TTL
}

func (c Caller) names() names {
	if c == Command {
		return names{
			drift: "--drift", step: "--step", blackout: "--blackout", timeout: "--node-timeout in tune",
			clock: "--clock", clockError: "--clock-error", limitedChrony: "--clock chrony-limited", buffer: "--buffer",
			findsTTL: "tune finds one if you give --hold in place of --ttl",
		}
	}
	n := names{
		drift: "Question.Drift", step: "Question.Step", blackout: "Question.Blackout", timeout: "tune.Timeouts in the sweep",
		clock: "Question.Clock", clockError: "Question.Error", limitedChrony: `Clock: "chrony-limited"`, buffer: "a drift buffer of",
		findsTTL: "tune.Question.Settings finds one",
	}
	if c == Experiment {
		n.drift, n.step, n.blackout = "tune.Drifts", "tune.Steps", "tune.Blackouts"
	}
	return n
}
