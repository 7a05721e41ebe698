package simtest_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// serve is a replica that answers with its name.
func serve(p *sim.Process, address string, handle func(*http.Request) (status int)) {
	server := &http.Server{Addr: address, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(handle(r))
		io.WriteString(w, p.Client())
	})}
	go server.ListenAndServe()
	<-p.Context().Done()
	server.Close()
}

func answers(status int) sim.Workload {
	return func(p *sim.Process) { serve(p, ":8080", func(*http.Request) int { return status }) }
}

// visit returns the replica that has answered on a new connection, or "".
func visit(url string) string {
	request, _ := http.NewRequest(http.MethodGet, url, nil)
	request.Close = true
	response, err := (&http.Client{Timeout: 5 * time.Second}).Do(request)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func visitsShop(p *sim.Process) {
	for p.Sleep(20*time.Second) == nil {
		visit("http://shop:8080")
	}
}

func replicas() sim.Space { return sim.Service().Clients(2, 2).Nodes(0, 0) }

var shop = simtest.LoadBalancer("shop:8080")

func TestUsersMeetFaultsOnlyInTheirRequests(t *testing.T) {
	machines.Need(t)
	struck := map[string]bool{}
	user := func(p *sim.Process) {
		sc, isBack := p.Scenario(), false
		for _, a := range sc.Aimed {
			struck[string(a.Kind)] = struck[string(a.Kind)] || a.On == p.Name()
		}
		for _, f := range sc.Faults {
			struck[f.Kind] = struck[f.Kind] || f.On == p.Name()
		}
		p.Eventually("the shop is back", func() error { return errorIf(!isBack) })
		for p.Sleep(20*time.Second) == nil {
			if passed := time.Since(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)); passed != p.TrueTime() {
				p.Fatalf("the clock shows %v at %v", passed, p.TrueTime())
			}
			if visit("http://shop:8080") == "" {
				p.Reached("a request fails")
			} else if int64(p.TrueTime()) > rules.RecoveryFrom(sc) {
				isBack = true
			}
		}
	}
	child.Prints(t, func() {
		space := replicas().Skew(time.Second).Recovery(time.Minute)
		simtest.Check(t, space, answers(http.StatusOK), shop, simtest.Users(2, user), simtest.Sometimes("a request fails"))
		maps.DeleteFunc(struck, func(_ string, is bool) bool { return !is })
		t.Log("struck:", slices.Sorted(maps.Keys(struck)))
	}, "--- PASS", `struck: \[late-reply late-request lost-reply lost-request reset\]`, "!aimed faults? (for|that|which|because)", "!Warning")
}

func TestScenarioSparesItsUsers(t *testing.T) {
	withUser := func(edit func(*sim.Scenario)) error {
		sc := sim.Generate(replicas().Calm(), 1)
		sc.Clients = append(sc.Clients, scenario.Client{Name: "u1", Host: true, User: true})
		edit(&sc)
		saved, err := scenario.Parse("file.json", sc.AppendJSON(nil))
		if err == nil && !saved.Clients[2].User {
			return errors.New("the file has no user")
		}
		return err
	}
	const second = clock.Duration(time.Second)
	for want, edit := range map[string]func(*sim.Scenario){
		"":                                func(sc *sim.Scenario) { sc.Aimed = []scenario.Aimed{{Kind: scenario.LostReply, On: "u1"}} },
		`set "host" too`:                  func(sc *sim.Scenario) { sc.Clients[2].Host = false },
		"only fault is a reset":           func(sc *sim.Scenario) { sc.Faults = []scenario.Fault{{Kind: fault.Pause, On: "u1", For: second}} },
		"injected only into its requests": func(sc *sim.Scenario) { sc.Aimed = []scenario.Aimed{{Kind: scenario.CrashAfter, On: "u1"}} },
		"preempt: u1 is a user":           func(sc *sim.Scenario) { sc.Aimed = []scenario.Aimed{{Kind: fault.Preempt, On: "u1"}} },
	} {
		if err := withUser(edit); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

// Whoever draws scenarios for simtest.Run can name a user only as a host.
func TestUserThatWasDrawnAsAHost(t *testing.T) {
	machines.Need(t)
	user := func(p *sim.Process) {
		if sc := p.Scenario(); sc.Clients[2].Clock != (scenario.Clock{}) {
			p.Fatalf("its clock is %+v", sc.Clients[2].Clock)
		}
	}
	for seed := range uint64(40) {
		sc := sim.Generate(replicas().Hosts("u1"), seed)
		if _, err := sim.Run(sc, simtest.InBubble(t), sim.Do(func(*sim.Process) {}), simtest.Users(1, user)); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestLoadBalancerPicksAmongThoseThatListen(t *testing.T) {
	machines.Need(t)
	picks := func(seed uint64) (before, after string) {
		sc := sim.Generate(replicas().Clients(5, 5).Calm(), seed)
		for i := range sc.Clients {
			sc.Clients[i].Start = 0
		}
		sc.Faults = []scenario.Fault{{Kind: fault.Crash, On: "c1", At: clock.Duration(10 * time.Second)}}
		addresses := map[string]string{"c1": ":8080", "c2": ":8080", "c3": "c3:8080", "c4": ":9090", "c5": "localhost:8080"}
		replica := func(p *sim.Process) { serve(p, addresses[p.Name()], func(*http.Request) int { return http.StatusOK }) }
		user := func(p *sim.Process) {
			for _, seen := range []*string{&before, &after} {
				p.Sleep(6 * time.Second)
				for range 30 {
					*seen += visit("http://shop:8080") + ","
				}
			}
		}
		_, err := sim.Run(sc, simtest.InBubble(t), sim.Do(replica), shop, simtest.Users(1, user), simtest.Host("other", answers(http.StatusOK)))
		if err != nil {
			t.Fatal(err)
		}
		return before, after
	}
	distinct := func(list string) string {
		return strings.Join(slices.Compact(slices.Sorted(strings.SplitSeq(strings.TrimSuffix(list, ","), ","))), " ")
	}
	before, after := picks(1)
	if distinct(before) != "c1 c2 c3" || distinct(after) != "c2 c3" {
		t.Errorf("before the crash of c1: %s\nafter it: %s", before, after)
	}
	again, _ := picks(1)
	other, _ := picks(2)
	if again != before || other == before {
		t.Errorf("seed 1: %s\nagain:  %s\nseed 2: %s", before, again, other)
	}
}

// The failure needs a fault on a request of a user, and its scenario keeps the users.
func TestUserFindsARetryThatCountsTwice(t *testing.T) {
	machines.Need(t)
	child.Fails(t, func() {
		replica := func(p *sim.Process) {
			serve(p, ":8080", func(*http.Request) int {
				orders := p.Shared("orders", func() any { return new(int) }).(*int)
				if *orders++; *orders > 1 {
					p.Fatalf("ordered twice")
				}
				return http.StatusOK
			})
		}
		simtest.Check(t, replicas(), replica, shop, simtest.Users(1, func(p *sim.Process) {
			for p.Sleep(time.Second) == nil && visit("http://shop:8080") == "" {
			}
		}))
	}, `in aimed run .* ordered twice With: clients c1, c2; user u1 .*Cause: .*u1's GET at users_test.go`)
}

// The replica has the lock, and works for a user that has none.
func TestHandlerWorksUnderItsOwnLock(t *testing.T) {
	machines.Need(t)
	replica := func(p *sim.Process) {
		lock := p.Lock()
		serve(p, ":8080", func(r *http.Request) int {
			redlock.Do(r.Context(), lock, "k", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
				stock := p.Resource("stock")
				return errors.Join(stock.Read(ctx), clock.Sleep(ctx, p.Clock(), time.Second), stock.Write(ctx))
			})
			return http.StatusOK
		})
	}
	child.Prints(t, func() { simtest.Check(t, replicas().Nodes(1, 1), replica, shop, simtest.Users(2, visitsShop)) },
		"--- PASS", "without its lock the test would fail", "Margin: [0-3]m?s")
}

// The replicas share a mutex, as real ones could not. The requests of users do not mean that the lock is on another machine.
func TestUsersDoNotSwitchOffTheControl(t *testing.T) {
	machines.Need(t)
	replica := func(p *sim.Process) {
		mu := p.Shared("mutex", func() any { return new(sync.Mutex) }).(*sync.Mutex)
		serve(p, ":8080", func(r *http.Request) int {
			mu.Lock()
			defer mu.Unlock()
			p.Resource("stock").Read(r.Context())
			p.Resource("stock").Write(r.Context())
			return http.StatusOK
		})
	}
	child.Fails(t, func() { simtest.Check(t, replicas().Calm(), replica, shop, simtest.Users(2, visitsShop)) },
		"nothing could have noticed a broken lock")
}

func TestCutBetweenHolderAndUserStrikesNoHolder(t *testing.T) {
	machines.Need(t)
	replica := func(p *sim.Process) {
		if p.Name() == "c1" {
			defer p.Critical("work")()
		}
		answers(http.StatusOK)(p)
	}
	partsUser := func(sc *sim.Scenario) {
		sc.Network.Cuts = []network.Cut{{From: []string{"c1"}, To: []string{"u1"}, For: clock.Duration(30 * time.Second)}}
	}
	child.Prints(t, func() {
		simtest.Check(t, replicas().Calm().Edit(partsUser), replica, shop, simtest.Users(1, visitsShop), simtest.Control(false))
	}, "--- PASS", "!partition=")
}

func TestCleanupWaitsForUsersButNotForEver(t *testing.T) {
	machines.Need(t)
	hasReturned, isSeen := false, false
	user := func(p *sim.Process) {
		for p.Name() == "u2" {
			time.Sleep(20 * time.Second)
			visit("http://shop:8080")
		}
		p.Cleanup(func() { isSeen = hasReturned })
		<-p.Context().Done()
		time.Sleep(30 * time.Second)
		hasReturned = true
	}
	sc := sim.Generate(replicas().Calm(), 1)
	_, err := sim.Run(sc, simtest.InBubble(t), sim.Do(answers(http.StatusOK)), shop, simtest.Users(2, user))
	if err != nil || !isSeen {
		t.Errorf("Cleanup has seen the return of u1: %t; error: %v", isSeen, err)
	}
}

func TestHostThatOnlyDials(t *testing.T) {
	machines.Need(t)
	child.Prints(t, func() { simtest.Check(t, replicas(), answers(http.StatusOK), shop, simtest.Host("cron", visitsShop)) }, "--- PASS")
}

func TestUsersThatShowNothing(t *testing.T) {
	machines.Need(t)
	listensInVain := simtest.Host("cron", func(p *sim.Process) {
		go visitsShop(p)
		answers(http.StatusOK)(p)
	})
	for name, c := range map[string]struct {
		option sim.Option
		want   string
	}{
		"listener":   {listensInVain, `the host "cron" accepted no connection`},
		"idle host":  {simtest.Host("cron", func(*sim.Process) {}), `the host "cron" accepted no connection`},
		"idle users": {simtest.Users(1, func(*sim.Process) {}), "no user got an answer"},
		"wrong port": {simtest.Users(1, func(*sim.Process) { visit("http://shop") }), "shop:80 never worked"},
		"no users":   {simtest.Users(0, visitsShop), "needs from 1 to 63 users"},
		"no code":    {simtest.Users(1, nil), "and a function for them"},
		"URL":        {simtest.LoadBalancer("http://shop"), `simtest.LoadBalancer: "http://shop" must be a name`},
		"taken":      {simtest.Addresses("c1", "shop:8080"), "cannot be an address of both the clients and c1"},
	} {
		t.Run(name, func(t *testing.T) {
			child.Fails(t, func() { simtest.Check(t, replicas().Calm(), answers(http.StatusOK), shop, c.option) }, c.want)
		})
	}
	t.Run("host that never gets to listen", func(t *testing.T) {
		replica := func(p *sim.Process) {
			go visit("http://api")
			answers(http.StatusOK)(p)
		}
		api, optional := simtest.Host("api", visitsShop), simtest.AllowErrors("api:80")
		child.Fails(t, func() { simtest.Check(t, replicas().Calm(), replica, shop, api, optional) },
			`the host "api" accepted no connection`)
	})
	t.Run("twice", func(t *testing.T) {
		users := simtest.Users(1, visitsShop)
		child.Fails(t, func() { simtest.Check(t, replicas(), answers(http.StatusOK), users, users) }, `name the machine "u1"`)
	})
}
