package application

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"example.com/application/shop"
)

func seconds(p *sim.Process) time.Duration { return p.TrueTime().Round(time.Second) }

func forever() { select {} }

func TestArgumentsAndEnvironment(t *testing.T) {
	var j journal
	t.Setenv("OF_TEST", "1")
	run(t, calm(), func(p *sim.Process) {
		simtest.Main(p, func() {
			id := flag.String("id", "", "")
			flag.Parse()
			os.Setenv("MINE", *id)
			time.Local = time.FixedZone(*id, 0)
			transport := http.DefaultTransport.(*http.Transport)
			transport.MaxConnsPerHost++
			time.Sleep(time.Second)
			j.add(p, os.Args, os.Getenv("MINE"), os.Getenv("HOSTNAME"), os.Getenv("OF_TEST"), time.Local, transport.MaxConnsPerHost)
			forever()
		}, "-id", "of-"+p.Name())
	})
	j.want(t, "c1 [c1 -id of-c1] of-c1 c1 1 of-c1 1", "c2 [c2 -id of-c2] of-c2 c2 1 of-c2 1")
	if os.Getenv("MINE") != "" || os.Args[0] == "c1" || os.Args[0] == "c2" || time.Local.String()[:2] == "of" {
		t.Error("a program has changed the state of the test")
	}
}

// Goroutines outside of the run, such as its watchdog, read the time. With -race, that must not count against a program.
func TestProgramSetsItsTimeZone(t *testing.T) {
	go func() {
		for began := time.Now(); t.Context().Err() == nil; {
			now := time.Now()
			_ = now.Sub(began)
			runtime.Gosched()
		}
	}()
	var j journal
	run(t, calm(), func(p *sim.Process) {
		simtest.Main(p, func() {
			time.Local = time.FixedZone(p.Name(), 0)
			j.add(p, time.Now().Location())
			forever()
		})
	})
	j.want(t, "c1 c1", "c2 c2")
}

func TestOutputGoesIntoTheTrace(t *testing.T) {
	prints(t, func() {
		run(t, calm(), func(p *sim.Process) {
			fmt.Print("prin")
			fmt.Println("ted")
			slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", p.Name()))
			p.Sleep(time.Second)
			log.Print("logged")
			p.Sleep(time.Second)
			p.Fatalf("the end")
		})
	}, "^--- FAIL", `c1 \S* ?printed`, `c1 [^=]*time=\S+ level=INFO msg=logged on=c1`, `c2 [^=]*time=\S+ level=INFO msg=logged on=c2`)
}

// The pause makes it a run with faults. Its calm time begins after two minutes.
func TestBackoff(t *testing.T) {
	var j journal
	run(t, withFault("pause", 50*time.Second, time.Second), func(p *sim.Process) {
		if p.Client() == "c1" && p.TrueTime() < 125*time.Second {
			j.add(p, seconds(p))
			log.Fatal("no luck")
		}
	})
	j.want(t, "c1 0s", "c1 1s", "c1 3s", "c1 7s", "c1 15s", "c1 31s", "c1 1m3s", "c1 2m0s", "c1 2m1s", "c1 2m3s")
}

func TestExitEndsAllGoroutines(t *testing.T) {
	for name, end := range map[string]func(){
		"return": func() {},
		"exit":   func() { os.Exit(0) },
	} {
		t.Run(name, func(t *testing.T) {
			var j journal
			run(t, calm(), func(p *sim.Process) {
				if p.TrueTime() > 0 {
					j.add(p, "again at", seconds(p), shop.Redis.Get(p.Context(), p.Client()).Val())
					return
				}
				simtest.Main(p, func() {
					go func() {
						for shop.Redis.Incr(context.Background(), p.Client()).Err() == nil {
							time.Sleep(400 * time.Millisecond)
						}
					}()
					time.Sleep(time.Second)
					end()
				})
			})
			j.want(t, "c1 again at 2s 3", "c2 again at 2s 3")
		})
	}
}

func TestExitWithoutFaultsFails(t *testing.T) {
	prints(t, func() {
		simtest.Check(t, sim.Service(), func(p *sim.Process) {
			simtest.Main(p, func() {
				log.Print("starting")
				fmt.Print("no configuration")
				os.Exit(1)
			})
		}, simtest.OwnVariables())
	}, "FAIL", `c\d exited with status 1 in run 1 .* no faults`, `Line: main_test.go:\d+`, "Output: starting no configuration")
}

func TestExitInCalmestRunFails(t *testing.T) {
	for name, sp := range map[string]sim.Space{
		"skew": sim.Service().Skew(time.Second), "latency": sim.Service().Latency(60*time.Millisecond, 80*time.Millisecond),
	} {
		t.Run(name, func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sp, func(*sim.Process) { log.Fatal("no configuration") }, simtest.OwnVariables())
			}, "FAIL", "exited with status 1 even without faults", "no configuration")
		})
	}
}

func TestSignalInCheckEndsNothing(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) {
		p.Cleanup(func() {
			syscall.Kill(os.Getpid(), syscall.SIGTERM)
			j.add(p, "checked")
		})
	})
	j.want(t, "c1 checked", "c2 checked")
}

func TestExitsInOutagesPass(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		running := p.Shared("running", func() any { return new(atomic.Int64) }).(*atomic.Int64)
		p.Eventually("a program runs", func() error {
			if p.TrueTime()-time.Duration(running.Load()) > 2*time.Second {
				return errors.New("none has reached Redis lately")
			}
			return nil
		})
		simtest.Main(p, func() {
			for ; ; time.Sleep(time.Second) {
				if err := shop.Redis.Ping(context.Background()).Err(); err != nil {
					log.Fatal(err)
				}
				running.Store(int64(p.TrueTime()))
			}
		})
	}, simtest.OwnVariables(), besideAssembly)
}

func TestSIGTERM(t *testing.T) {
	awaitSignal := func() {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		<-ctx.Done()
		stop()
		time.Sleep(3 * time.Second)
	}
	for name, c := range map[string]struct {
		main    func()
		restart string
	}{
		"unhandled": {forever, "11s"},
		"error":     {func() { awaitSignal(); os.Exit(1) }, "14s"},
		"raised":    {func() { awaitSignal(); syscall.Kill(syscall.Getpid(), syscall.SIGTERM); forever() }, "14s"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, calm(), func(p *sim.Process) { simtest.Main(p, c.main) }) // at the end of a run without faults
			var j journal
			run(t, withFault("shutdown", 10*time.Second, time.Second), func(p *sim.Process) {
				j.add(p, seconds(p))
				simtest.Main(p, c.main)
			})
			j.want(t, "c1 0s", "c1 "+c.restart, "c2 0s")
		})
	}
}

func TestSignalToItself(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) {
		signals := make(chan os.Signal, 2)
		signal.Notify(signals, syscall.SIGHUP)
		signal.Ignore(syscall.SIGINT)
		self, _ := os.FindProcess(os.Getpid())
		self.Signal(syscall.SIGINT)
		self.Signal(syscall.SIGHUP)
		p.Sleep(time.Second)
		j.add(p, len(signals), <-signals)
	})
	j.want(t, "c1 1 hangup", "c2 1 hangup")
}

// Nobody has asked it to end, and the run has no faults.
func TestOwnSIGTERMIsNoFailure(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) {
		if j.add(p, seconds(p)); seconds(p) == 0 {
			syscall.Kill(os.Getpid(), syscall.SIGTERM)
			j.add(p, "still runs")
		}
	})
	j.want(t, "c1 0s", "c1 1s", "c2 0s", "c2 1s")
}

func TestSignalZeroIsNotDelivered(t *testing.T) {
	var j journal
	run(t, calm(), func(p *sim.Process) {
		signals := make(chan os.Signal, 1)
		signal.Notify(signals)
		j.add(p, syscall.Kill(os.Getpid(), 0), len(signals))
	})
	j.want(t, "c1 <nil> 0", "c2 <nil> 0")
}
