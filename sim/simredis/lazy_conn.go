package simredis

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// defaultDialTimeout is that of go-redis.
const defaultDialTimeout = 5 * time.Second

// dialLazily makes the Dialer return at once, with a connection that is dialled at its first use. It is for the
// versions of go-redis that dial under a mutex: while a second dial waits for that mutex, a bubble's time stands still.
func dialLazily(options *redis.Options, server net.Addr) {
	dialer := options.Dialer
	options.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		dial := func() (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, cmp.Or(options.DialTimeout, defaultDialTimeout))
			defer cancel()
			return dialer(ctx, network, addr)
		}
		return &lazyConn{dial: dial, server: server, dialled: make(chan struct{})}, nil
	}
}

// A lazyConn is a net.Conn that is dialled at its first use. If the dial fails, each use returns its error.
type lazyConn struct {
	dial    func() (net.Conn, error)
	server  net.Addr
	dialled chan struct{} // closed when conn or err is set

	mu      sync.Mutex // never held while waiting
	started bool
	closed  bool
	conn    net.Conn
	err     error
}

// connect starts the dial if no other call has, and waits for it.
func (c *lazyConn) connect() error {
	c.mu.Lock()
	started, closed := c.started, c.closed
	c.started = true
	c.mu.Unlock()
	if closed {
		return net.ErrClosed
	}
	if !started {
		c.finishDial(c.dial())
	}
	<-c.dialled
	return c.err
}

func (c *lazyConn) finishDial(conn net.Conn, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(c.dialled)
	c.conn = conn
	if err != nil {
		c.err = fmt.Errorf("%w", err) // go-redis unwraps the error of a handshake once
	} else if c.closed {
		conn.Close()
	}
}

func (c *lazyConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.conn == nil {
		return nil
	}
	return c.conn.Close()
}

func (c *lazyConn) Read(b []byte) (int, error) {
	if err := c.connect(); err != nil {
		return 0, err
	}
	return c.conn.Read(b)
}

func (c *lazyConn) Write(b []byte) (int, error) {
	if err := c.connect(); err != nil {
		return 0, err
	}
	return c.conn.Write(b)
}

func (c *lazyConn) SetDeadline(t time.Time) error { return c.set(net.Conn.SetDeadline, t) }

func (c *lazyConn) SetReadDeadline(t time.Time) error { return c.set(net.Conn.SetReadDeadline, t) }

func (c *lazyConn) SetWriteDeadline(t time.Time) error { return c.set(net.Conn.SetWriteDeadline, t) }

// set moves the deadline by the time that the dial takes, which has a timeout of its own.
func (c *lazyConn) set(setDeadline func(net.Conn, time.Time) error, deadline time.Time) error {
	select {
	case <-c.dialled:
		if c.err == nil {
			return setDeadline(c.conn, deadline) // without reading the clock, which ticks on a machine
		}
	default:
	}
	begin := time.Now()
	if err := c.connect(); err != nil {
		return err
	}
	if !deadline.IsZero() {
		deadline = deadline.Add(time.Since(begin))
	}
	return setDeadline(c.conn, deadline)
}

func (c *lazyConn) LocalAddr() net.Addr {
	if c.connect() != nil {
		return new(net.TCPAddr)
	}
	return c.conn.LocalAddr()
}

func (c *lazyConn) RemoteAddr() net.Addr { return c.server }
