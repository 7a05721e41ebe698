// Not simulated: the lock in production.

package redlock

// How commands go through go-redis without its retries. A SET that is sent twice is refused by its own key, and a
// release that is sent twice finds none, which looks like a loss.

import (
	"context"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"
)

// NoRetry keeps go-redis from sending the command again.
func (*command) NoRetry() bool { return true }

// knowsNoRetry is false before go-redis 9.19. Those versions get a stoppingCommand.
var _, knowsNoRetry = redis.Cmder(new(redis.Cmd)).(interface{ NoRetry() bool })

// send has the server execute commands in order.
func (n *redisNode) send(ctx context.Context, cmds []*command) {
	var err error
	switch {
	case len(cmds) == 0:
	case len(cmds) == 1 && knowsNoRetry && !n.pipelineOnly.Load(): // a pipeline costs a lone request twice the allocations
		err = n.client.Process(ctx, cmds[0])
	default:
		err = sendPipeline(ctx, n.client, cmds...)
	}
	// An error of the handshake, such as a wrong password, or of a wrapper is not set on the commands.
	if err != nil && !slices.ContainsFunc(cmds, func(c *command) bool { return c.Err() != nil }) {
		for _, c := range cmds {
			c.SetErr(err)
		}
	}
}

func sendPipeline(ctx context.Context, client redis.UniversalClient, cmds ...*command) error {
	pipe := client.Pipeline()
	if knowsNoRetry {
		for _, c := range cmds {
			pipe.Process(ctx, c)
		}
	} else {
		var stop context.CancelFunc
		ctx, stop = context.WithCancel(ctx)
		defer stop()
		for _, c := range cmds {
			pipe.Process(ctx, &stoppingCommand{command: c, stop: stop})
		}
	}
	_, err := pipe.Exec(ctx)
	return err
}

// A stoppingCommand ends the context of its pipeline when it fails. go-redis looks at that context before each retry.
// Only a pipeline tells a command the result of each attempt.
type stoppingCommand struct {
	*command
	stop    context.CancelFunc
	settled bool
}

// SetErr implements redis.Cmder.
func (c *stoppingCommand) SetErr(err error) {
	if c.settled && errors.Is(err, context.Canceled) { // the retry that was stopped must not undo an answer
		return
	}
	c.settled = true
	c.command.SetErr(err)
	// A redirection must be followed, also if another command of the pipeline names an unknown script.
	if err != nil && !c.failedWith("MOVED ") && !c.failedWith("ASK ") && !c.needsText() {
		c.stop()
	}
}
