package scheduler

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"
)

// http2Settings has the methods of the value that golang.org/x/net/http2 registers with a transport.
type http2Settings struct{ http.RoundTripper }

var errOwnDialer = errors.New("the registered dialer was called")

func (http2Settings) DialFromContext(context.Context, string, string) (net.Conn, error) {
	return nil, errOwnDialer
}

func (http2Settings) HTTP2Config() http.HTTP2Config            { return http.HTTP2Config{} }
func (http2Settings) DisableCompression() bool                 { return false }
func (http2Settings) MaxHeaderListSize() int64                 { return 0 }
func (http2Settings) IdleConnTimeout() time.Duration           { return 0 }
func (http2Settings) ConnFromContext(context.Context) net.Conn { return nil }
func (http2Settings) ExternalRoundTrip() bool                  { return false }
func (http2Settings) Registered(*http.Transport)               {}

func TestRegisteredHTTP2IsKept(t *testing.T) {
	transport := new(http.Transport)
	transport.RegisterProtocol("http/2", http2Settings{})
	dials := countCalls(t, webComputer(http.NotFound), "new", func() {
		client := http.Client{Transport: transport, Timeout: time.Second}
		_, err := client.Head("http://store.invalid")
		equal(t, "the cause of the error", errors.Unwrap(err), errOwnDialer)
	})
	equal(t, "connections of the default dialer", dials, 0)
}
