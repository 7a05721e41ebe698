package bubble

import (
	"context"
	"driftlock/sim/history"
	"driftlock/sim/internal/endpoint"
	"driftlock/sim/internal/serving"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// unknownAddress begins the error for an address that is not simulated.
const unknownAddress = "the simulated network has only the TCP addresses "

// server returns the number of the server with a name or IP address, or -1. The case of a name matters
// only if it tells two servers apart.
func (p process) server(host string) int {
	found := -1
	for i, name := range p.p.Nodes() {
		if host == name || host == endpoint.Address(i).IP.String() {
			return i
		}
		if strings.EqualFold(host, name) {
			found = i
		}
	}
	return found
}

// unknown returns the text of the error for any other address.
func (p process) unknown() string {
	var list []string
	for i, name := range p.p.Nodes() {
		list = append(list, fmt.Sprintf("%s:%d (%v)", name, endpoint.Port, endpoint.Address(i)))
	}
	return unknownAddress + strings.Join(list, ", ")
}

// Dial implements scheduler.Process.
func (p process) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, askedPort, _ := net.SplitHostPort(address)
	n := p.server(host)
	if isTCP := network == "tcp" || network == "tcp4"; isTCP && n >= 0 && askedPort == strconv.Itoa(endpoint.Port) {
		return Dialer(p.p, p.p.Nodes()[n])(ctx, network, address)
	}
	err := &net.OpError{Op: "dial", Net: network, Err: &net.AddrError{Err: p.unknown(), Addr: address}}
	p.d.Later(p.p, func() { // the code may swallow the error
		p.d.w.Record(p.p, history.Event{Kind: history.Noted}, "", "", err.Error())
		serving.NoteGap(&p.d.w.History, history.UnknownAddress, address)
	})
	return nil, err
}

// Lookup implements scheduler.Process.
func (p process) Lookup(host string) (net.IP, error) {
	if n := p.server(host); n >= 0 {
		return endpoint.Address(n).IP, nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.AsSlice(), nil
	}
	if host == "localhost" { // so that Listen gets as far as being reported
		return net.IPv4(127, 0, 0, 1), nil
	}
	return nil, &net.DNSError{Err: p.unknown(), Name: host, IsNotFound: true}
}

// dialError returns the error of a dial whose context has ended. As that of a real one, it is the context's Err,
// whatever the cause.
func dialError(ctx context.Context) error {
	if ctx.Err() == context.Canceled {
		return canceledDial{context.Cause(ctx)}
	}
	return ctx.Err()
}

// A canceledDial is also its cause, such as sim.ErrEnded, because tests ask for that.
type canceledDial struct{ cause error }

func (canceledDial) Error() string     { return "operation was canceled" }
func (e canceledDial) Unwrap() []error { return []error{context.Canceled, e.cause} }
