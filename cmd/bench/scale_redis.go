package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"
)

// The rows of "bench scale" that use the lock on five real servers.

// A keyUse is the argument of such a process.
type keyUse struct {
	Addresses []string
	Count     int  // of keys or of turns
	KeepsAll  bool // it releases none before it has all
}

func onRedis(subcommand string, keepsAll bool) command {
	return func(l *lab, count int) (_ *exec.Cmd, err error) {
		if l.servers == nil {
			l.servers, err = start(5)
		}
		return again(subcommand, keyUse{l.servers.addresses(), count, keepsAll}), err
	}
}

// useKeys takes the lock on many keys, with a goroutine for every 250 of them.
func useKeys() error {
	var use keyUse
	if err := argument(&use); err != nil {
		return err
	}
	const keysEach = 250
	acquire := useDriftlock()(connect(use.Addresses, time.Second))
	errs := make([]error, use.Count/keysEach)
	var acquired, released sync.WaitGroup
	acquired.Add(len(errs))
	for g := range errs {
		released.Go(func() {
			for i := range keysEach {
				release, err := acquire(context.Background(), fmt.Sprint("lock:", os.Getpid(), ":", g, ":", i))
				errs[g] = errors.Join(errs[g], err)
				if use.KeepsAll {
					defer release()
				} else {
					release()
				}
			}
			acquired.Done()
			acquired.Wait()
		})
	}
	released.Wait()
	return errors.Join(errs...)
}

// useOneKey lets four locks compete for one key, as four processes would.
func useOneKey() error {
	var use keyUse
	if err := argument(&use); err != nil {
		return err
	}
	errs := make([]error, 4)
	var rivals sync.WaitGroup
	for i := range errs {
		acquire := useDriftlock()(connect(use.Addresses, time.Second))
		rivals.Go(func() {
			for range use.Count {
				release, err := acquire(context.Background(), fmt.Sprint("lock:", os.Getpid()))
				errs[i] = errors.Join(errs[i], err)
				time.Sleep(time.Millisecond)
				release()
			}
		})
	}
	rivals.Wait()
	return errors.Join(errs...)
}
