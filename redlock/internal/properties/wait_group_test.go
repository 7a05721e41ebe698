package properties

import "sync"

// A waitGroup is a sync.WaitGroup whose Wait blocks on a channel. sync.WaitGroup.Wait turns off the race detector while it
// blocks. The detector then misses that synctest.Wait has waited for that goroutine, and reports a race between the
// goroutine's last call and the simulator.
type waitGroup struct{ sync.WaitGroup }

func (g *waitGroup) Wait() {
	done := make(chan struct{})
	go func() {
		g.WaitGroup.Wait()
		close(done)
	}()
	<-done
}
