// Package library keeps a connection for each address, as go-zero keeps its clients. Its module has an old version of Go.
package library

import (
	"bufio"
	"fmt"
	"net"
	"sync"
	"time"
)

var connections = map[string]net.Conn{}

// Loop is 2, because that version has one variable for all turns of a loop.
var Loop = func() int {
	var first *int
	for i := 0; i < 2; i++ {
		if first == nil {
			first = &i
		}
	}
	return *first
}()

// Ping returns the reply of Redis.
func Ping(address string) (reply string, err error) {
	c := connections[address]
	if c == nil {
		if c, err = net.DialTimeout("tcp", address, time.Second); err != nil {
			return "", err
		}
		connections[address] = c
	}
	c.SetDeadline(time.Now().Add(time.Second))
	if _, err = c.Write([]byte("*1\r\n$4\r\nPING\r\n")); err == nil {
		reply, err = bufio.NewReader(c).ReadString('\n')
	}
	if err != nil {
		delete(connections, address)
	}
	return reply, err
}

// Check panics whenever it is called.
func Check() { panic("library: misused") }

// Calls is for any use.
var Calls int

var names = map[string]bool{}

// Register takes each name once.
func Register(name string) {
	if names[name] {
		panic("library: " + name + " is already registered")
	}
	names[name] = true
}

var mu sync.Mutex

// Locked calls f under the mutex of the package.
func Locked(f func()) {
	mu.Lock()
	defer mu.Unlock()
	f()
}

// Log is how a library logs that knows of no logger.
func Log(text string) { fmt.Print(text) }
