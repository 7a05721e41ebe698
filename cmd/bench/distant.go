package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	distantRoundTrip = 50 * time.Millisecond
	distantPool      = 160 // the default of go-redis on 16 cores
)

// measureDistance measures locks that no other client wants, on one server that is far away.
func measureDistance() error {
	farm, err := start(1)
	if err != nil {
		return err
	}
	defer farm.stop()
	client := redis.NewClient(&redis.Options{Addr: farm[0].Addr, PoolSize: distantPool, Dialer: dialAt(distantRoundTrip)})
	defer client.Close()
	var locks []contender
	for _, l := range contenders() {
		if !strings.Contains(l.name, "-") || l.name == "driftlock-side-lanes" { // distance does not tell the other variants apart
			locks = append(locks, l)
		}
	}
	crowds := []int{8, 512, 2048}
	rates, err := medians(len(locks), *rounds, func(i int) (rates []float64, _ error) {
		acquire := locks[i].open([]*redis.Client{client})
		for _, n := range crowds {
			rates = append(rates, steadyRate(acquire, n))
		}
		progress(locks[i].name, rates)
		return rates, nil
	})
	if err != nil {
		return err
	}
	rows := [][]string{{"locks/s at a round trip of " + distantRoundTrip.String()}}
	for _, n := range crowds {
		rows[0] = append(rows[0], fmt.Sprint(n, " goroutines"))
	}
	for i, l := range locks {
		rows = append(rows, append([]string{l.name}, cells(rates[i])...))
	}
	printTable(rows)
	return nil
}

// steadyRate returns how many locks n goroutines acquire and release in a second, after a warm-up.
func steadyRate(acquire acquirer, n int) float64 {
	const warmUp, measured = 2 * time.Second, 3 * time.Second
	from := time.Now().Add(warmUp)
	until := from.Add(measured)
	var locks atomic.Int64
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			time.Sleep(warmUp / 4 * time.Duration(i) / time.Duration(n)) // callers don't arrive in step
			for time.Now().Before(until) {
				release, err := acquire(context.Background(), newKey())
				if err != nil {
					continue
				}
				release()
				if now := time.Now(); now.After(from) && now.Before(until) {
					locks.Add(1)
				}
			}
		})
	}
	all.Wait()
	return float64(locks.Load()) / measured.Seconds()
}

// dialAt returns a dialer for a server that is a round trip away.
func dialAt(roundTrip time.Duration) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &distantConn{Conn: conn, roundTrip: roundTrip}, nil
	}
}

// A distantConn adds a round trip between a request and its answer. It does not limit the bandwidth.
type distantConn struct {
	net.Conn
	roundTrip time.Duration
	asked     bool // go-redis writes and reads in turns
}

func (c *distantConn) Write(p []byte) (int, error) {
	c.asked = true
	return c.Conn.Write(p)
}

func (c *distantConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.asked {
		c.asked = false
		time.Sleep(c.roundTrip)
	}
	return n, err
}
