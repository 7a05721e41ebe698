package replay

// This file has what new users type in place of the real commands and flags. A guess is never accepted as an alias, because
// each alias would be one more name to learn. Its error names the real thing instead.

import (
	"slices"
	"strings"

	"driftlock/sim/replay/internal/playback"
)

// A guess is a group of names that mean the same to a user, and the advice for whoever tries one of them.
type guess struct {
	in     string // the commands that lack these flags, or asCommand
	names  string // with spaces between them
	advice string // {replay} stands for the program
}

const (
	asCommand    = "replay"          // the names are guesses for a command
	withScenario = "run diff shrink" // the commands that take a scenario
	withSet      = withScenario + " search"
)

// guesses needs no row for a misspelling, or for a flag that only another command has: see unknownCommand and
// cli.Spellings. If two rows have the same name for a command, the first one counts.
var guesses = []guess{
	{asCommand, "find fuzz check simulate sim explore verify hunt", "To search for a violation: {replay} search"},
	{asCommand, "explain show trace view reproduce repro replay rerun inspect analyze analyse describe why exec open load print",
		"To replay a scenario and explain its result: {replay} run FILE"},
	{asCommand, "debug step", "To see clocks, keys and holders at one moment: {replay} run FILE --at 9.5s"},
	{asCommand, "html render draw visualize report", "To render a run as an HTML report: {replay} run FILE --html run.html"},
	{asCommand, "plot chart graph", "To plot a sweep: {replay} tune --sweep factor,drift --out report\n" +
		"To render a run as an HTML report: {replay} run FILE --html run.html"},
	{asCommand, "compare cmp", "To compare two runs: {replay} diff FILE --set lock.factor=0.02"},
	{asCommand, "minimize minimise reduce simplify", "To find the smallest scenario that still fails: {replay} shrink FILE"},
	{asCommand, "list ls examples catalog catalogue demo", "To list the built-in scenarios: {replay} scenarios"},
	{asCommand, "new init create generate export",
		"To write a scenario file that you can edit: {replay} run chrony-slew --print > mine.json"},
	{asCommand, "sweep grid", "To measure safety and cost over a grid of settings: {replay} tune --sweep factor,drift"},
	{asCommand, "advise recommend calibrate optimize optimise factor drift", "To choose a drift factor: {replay} tune"},
	{asCommand, "combine join", "To join the shards of a search or sweep: {replay} merge shard-*.jsonl"},
	{asCommand, "probe monitor clocks", "To measure the clocks of your Redis servers: {replay} measure HOST:PORT"},
	{asCommand, "serve server ui gui web browser playground", "To change a scenario in your browser: {replay} play"},

	// Choosing a scenario.
	{withScenario, "file f scenario input name", "give the scenario as an argument, without a flag"},
	{withScenario, "rapid.seed", playback.AboutRapidsSeed},
	{withScenario, "rapid.failfile failfile", aboutFailFile},

	// Settings of the lock, the clocks and the network.
	{withSet + " tune measure", "drift-factor clock-drift-factor", "use --factor"},
	{withSet + " tune", "max-drift clock-drift rate", "use --drift"},
	{"search tune", "ppm", "use --drift, as in --drift 200ppm"},
	{withSet + " tune measure", "expiry expire lease", "use --ttl"},
	{withSet, "buffer drift-buffer", "use --set lock.buffer=5ms"},
	{"tune", "drift-buffer clock-drift-buffer", "use --buffer"},
	{withScenario, "timeout node-timeout", "use --set lock.node_timeout=100ms for how long a call waits for a server"},
	{withSet, "latency delay rtt", `use --set 'network.request.delay={"min":"50ms"}', and network.reply for the way back`},
	{withSet, "loss packet-loss drop", "use --set network.request.loss_ppm=50000 to lose 5% of the requests"},
	{"tune", "packet-loss drop", "use --loss"},
	{withScenario, "clock-rate speed", "use --set nodes.A.clock.rate=+1% to make the clock of server A fast"},
	{withScenario, "skew clock-skew offset", "use --set nodes.A.clock.offset=50ms to put the clock of server A ahead"},
	{"search", "clock clock-error skew clock-skew offset", "use --drift for the rate of the clocks. For clocks that a time " +
		"daemon corrects, use {replay} tune --clock or --clock-error"},
	{"tune measure", "clock-skew max-skew max-offset error", "use --clock-error for how far a clock is ever ahead or behind"},
	{"tune measure", "ntp ntpd chrony timesyncd daemon", "use --clock with the name of the time daemon, as in --clock chrony"},
	{"shrink", "servers", "use --nodes"},
	{"run diff", "nodes servers replicas", `the list "nodes" of the scenario sets the number of servers. To edit it, save ` +
		`the scenario with {replay} run SCENARIO --print. With package simtest, use Space.Nodes`},
	{"run diff", "clients", `the list "clients" of the scenario sets the number of clients. To edit it, save ` +
		`the scenario with {replay} run SCENARIO --print`},
	{"search", "nodes servers replicas", "the space chooses the number of servers. To set it, use {replay} tune --nodes 5, " +
		"or Space.Nodes in a Go test"},
	{"search", "clients", "the space chooses the number of clients. To set it, use {replay} tune --clients 3, " +
		"or Space.Clients in a Go test"},
	{"search", "faults crash crashes partition partitions pause pauses", "the space chooses the faults: use --space faulty, " +
		"or another space that --help lists"},

	// How long and how fast.
	{"search tune measure", "duration time budget max-time", "use --for, as in --for 30s"},
	{"search measure", "timeout", "use --for, as in --for 30s"},
	{"search", "n count runs iterations tries checks rapid.checks limit max", "use --seeds, as in --seeds 1000"},
	{"tune", "n count seeds iterations tries checks trials", "use --runs, which counts the runs for each combination of settings"},
	{"search", "forever until-fail", "use --seeds 0, which goes on until a violation or Ctrl-C"},
	{"search", "start from", "use --first for the seed to begin with"},
	{"search", "continue keep-going", "use --all to go on after the first violation"},
	{"tune", "grid axis axes min max range", "use --sweep, as in --sweep factor=0.01..0.1:10"},
	{"search tune", "j p parallel workers threads cpu", "use --jobs"},
	{"search tune", "resume", "use --records FILE, which keeps the progress and resumes from it"},
	{"measure", "interval", "use --every"},
	{"measure", "addr address host url server servers redis", "give each server as an argument HOST:PORT, without a flag"},

	// Output.
	{"run", "verbose v trace debug full", "use --all to print every event"},
	{"search diff shrink", "verbose v trace debug", "to see every event of a scenario, use {replay} run SCENARIO --all"},
	{"tune", "verbose v", "use --show all for a line about each combination of settings"},
	{"run", "time moment", "use --at with a time or the number of a step, as in --at 9.5s or --at 20"},
	{"run", "since start", "use --from"},
	{"run", "to end", "use --until"},
	{withSet, "quiet q silent", "redirect the output, because the exit status has the result. For a script, use --json"},
	{withSet + " tune merge measure scenarios", "format", "use --json. Without it, the output is text"},
	{"run", "out output o save", "use --html FILE for an HTML report, or --print > FILE to save the scenario"},
	{"shrink", "out output o save", "use --print > FILE. Without that, the scenario is saved in the current directory"},
	{"search", "out output o save", "the scenario of a violation is saved in the current directory. Use --html FILE for an " +
		"HTML report, or --records FILE for all results"},
	{"tune merge", "csv html plot png svg report output o save dir", "use --out DIRECTORY, to which a sweep writes CSV, JSON and " +
		"an HTML report with plots"},
	{"measure", "output o save", "use --out"},
	{"scenarios", "search grep filter name", "use --find"},
	{"play", "port p addr address host http", "use --listen, as in --listen localhost:9000"},
	{"play", "open browser", "play opens no browser. Run it without this flag, and open the address that it prints"},
}

// guessesIn returns the advice for each name that users guess in a command, or for asCommand in place of one.
func guessesIn(command string) map[string]string {
	advice := make(map[string]string)
	program := self()
	for _, g := range slices.Backward(guesses) {
		if !slices.Contains(strings.Fields(g.in), command) {
			continue
		}
		for name := range strings.FieldsSeq(g.names) {
			advice[name] = strings.ReplaceAll(g.advice, "{replay}", program)
		}
	}
	return advice
}
