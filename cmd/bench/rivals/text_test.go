package rivals

const head = "# Other lock clients in the simulator\n" + `
This report compares driftlock with redsync v4.18 (with its defaults, and with ` + "`" + `WithFailFast` + "`" + `) and redislock v0.9. All of them run in the simulator. redsync and redislock use real go-redis v9.23 clients, which talk to simulated Redis servers. ` + "`" + `DRIFTLOCK_LONG=1 bash .ci/record cmd/bench/rivals` + "`" + ` writes the report, and ` + "`" + `go test .` + "`" + ` in this folder checks it.

**Settings.** We follow the documentation of each library: the defaults of redsync (32 tries, 50–250 ms apart, a drift factor of 1 %, a timeout of 5 % of the TTL), the default timeouts and retries of go-redis, and one server for redislock. Three things differ, so that each run gives the same result again. The values of the keys and the retry delays are random numbers from the simulator, with the same distributions. go-redis does not pause between retries. Its connection pools are larger. We did not test for starvation, because that depends on the retry settings.

**How long a lock is trusted.** For redsync we trust the lock until ` + "`" + `Until()` + "`" + `. redislock gives no deadline, so we count the TTL from before the call.

**What counts as a failure.** [This table](../../../docs/reference/rules.md#invariants) explains names such as ` + "`" + `two-holders` + "`" + `. Two cases are less obvious:

- redsync extends a lock even after ` + "`" + `Until()` + "`" + `, if the servers still have the keys. We count that as ` + "`" + `wrong-result` + "`" + `, because the lock had ended in between.
- redislock can return a lock whose TTL ran out during the call. That is ` + "`" + `wrong-result` + "`" + ` too.

**One server.** redislock is made for one server, so we compare it with driftlock on one server. Both lose the lock if that server forgets its keys.

## What was seen on real servers

We saw each of these on real servers first. The file repeats it in the simulator. driftlock breaks nothing in the same files.

| what happens | lock | file | what breaks |
|---|---|---|---|
| a key is left behind on healthy servers | redsync with ` + "`" + `WithFailFast` + "`" + ` | ` + "`" + `orphan-after-early-return.json` + "`" + ` | ` + "`" + `leftover-key` + "`" + `: a SET arrives after its own release, and the key stays for the whole TTL |
| keys are left behind if the context is cancelled | redsync | ` + "`" + `cancelled-context-keeps-keys.json` + "`" + ` | ` + "`" + `leftover-key` + "`" + `: the release uses the caller's context, which has ended |
| a failed extension stays on some servers | redsync | ` + "`" + `partial-extension-kept.json` + "`" + ` | nothing, but one server keeps its key for longer than the lock lasts |
| an extension by less than a millisecond deletes the keys | redsync, redislock | ` + "`" + `sub-millisecond-extend.json` + "`" + ` | ` + "`" + `two-holders` + "`" + `, ` + "`" + `trusted-too-long` + "`" + `: the call reports success. driftlock refuses such a TTL |
| a client is refused because of its own key | redsync with one try | ` + "`" + `own-set-resent.json` + "`" + ` | ` + "`" + `wrong-result` + "`" + `: go-redis sends the SET twice, finds its own key, and reports that somebody else has the lock. By default redsync tries again, and succeeds |

This command runs a file with the lock that fails in it, and prints each step:

` + "```" + `
cd cmd/bench/rivals
DRIFTLOCK_SCENARIO=testdata/own-set-resent.json go test -v -run TestScenario .
` + "```" + `

` + "`" + `replay run` + "`" + ` uses driftlock, so it doesn't show these failures.

## Known failures of locks

The scenarios are in [sim/internal/base/catalog](../../../internal/catalog). Each file says what happens in it. Some files are about a lock with a bug; here, driftlock, redsync and redislock take its place. The table has the scenarios in which a lock broke by its own fault, and its last two rows count the others too. In many of those, an assumption fails and driftlock breaks as well: ` + "`go test -v -run TestCatalogue`" + ` prints their rows.

- **Brackets:** the scenario breaks an assumption that the lock relies on, so this is not the lock's fault. Whether clocks drift too much is judged by each lock's own allowance: 1 % of the TTL for redsync, nothing for redislock.
- **†:** this row is easier for redsync and redislock, so the last two rows don't count it. Both use package ` + "`" + `time` + "`" + `, which is always right here, so they are spared faults of the client's clock. They also have no fencing tokens and no automatic renewal, and run without them.

`

const searchHead = `
## Random scenarios

Each lock ran in the same %d random scenarios of each kind. In ` + "`" + `drift` + "`" + `, clocks drift as far as driftlock allows for. In ` + "`" + `tame` + "`" + `, there are all sorts of faults that driftlock must survive. In ` + "`" + `faulty` + "`" + `, there are also faults that it can't survive. Again, redsync and redislock are spared faults of the client's clock.

`

const foundHead = `
These are the failures in the last column, one of each kind, in the smallest scenario that shows it. The command above runs these files too.

`
