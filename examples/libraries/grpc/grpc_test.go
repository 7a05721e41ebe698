// Package grpc runs gRPC between simulated machines.
package grpc

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

var space = sim.Service().Hosts("store").TTL(ttl)

func fencingToken(t redlock.Token) uint64 {
	token, _ := t.Fence()
	return token
}

func TestGRPC(t *testing.T) {
	simtest.RequireMachines(t)
	simtest.Check(t, space, update(fencingToken), simtest.Host("store", store))
}

// Without a fencing token, a late write loses an update.
//
// To see the report: FAIL=1 go tool replay test -run TestGRPCMisuse -rapid.checks=2000 -rapid.seed=1 -rapid.nofailfile
func TestGRPCMisuse(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	simtest.RequireMachines(t)
	simtest.Check(t, space, update(func(redlock.Token) uint64 { return 0 }), simtest.Host("store", store))
}

const ttl = 5 * time.Second

// store serves the methods Read and Write, whose argument is a fencing token.
func store(p *sim.Process) {
	counter := p.Resource("counter")
	method := func(name string, use func(context.Context, uint64) error) grpc.MethodDesc {
		handler := func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			token := new(wrapperspb.UInt64Value)
			if err := decode(token); err != nil {
				return nil, err
			}
			return token, use(ctx, token.Value)
		}
		return grpc.MethodDesc{MethodName: name, Handler: handler}
	}
	server := grpc.NewServer()
	methods := []grpc.MethodDesc{method("Read", counter.ReadFenced), method("Write", counter.WriteFenced)}
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Store", Methods: methods}, nil)
	context.AfterFunc(p.Context(), server.Stop)
	if l, err := net.Listen("tcp", ":9000"); err == nil {
		server.Serve(l)
	}
}

func update(tokenOf func(redlock.Token) uint64) sim.Workload {
	return func(p *sim.Process) {
		conn, err := grpc.NewClient("store:9000", grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			panic(err)
		}
		defer conn.Close()
		lock := p.Lock(redlock.WithFencing())
		for i := 0; i < 2 && sleep(p.Context(), time.Second); i++ {
			redlock.Do(p.Context(), lock, "counter", ttl, func(ctx context.Context, t redlock.Token) error {
				ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
				defer cancel()
				token := wrapperspb.UInt64(tokenOf(t))
				if err := conn.Invoke(ctx, "/Store/Read", token, new(wrapperspb.UInt64Value)); err != nil {
					return err
				}
				return conn.Invoke(ctx, "/Store/Write", token, new(wrapperspb.UInt64Value))
			})
		}
	}
}

// sleep waits for d of package time, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
