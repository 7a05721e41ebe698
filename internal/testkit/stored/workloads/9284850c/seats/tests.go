package seats

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestCancelInTwoSteps", F: TestCancelInTwoSteps},
}

// post reports whether a request has succeeded.
func post(action string, seat int, ticket int64) bool {
	client := http.Client{Timeout: 10 * time.Second}
	resp, err := client.Post(fmt.Sprintf("http://shop/%s/%d/%d", action, seat, ticket), "", nil)
	return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
}

func customer(p *sim.Process) {
	sold := p.Shared("sold", func() any { return map[int]bool{} }).(map[int]bool) // the model
	mine, seats := map[int]int64{}, rapid.IntRange(1, 2)
	simtest.Repeat(p, map[string]func(){
		"book": func() {
			seat, ticket := simtest.Input(p, seats, "seat"), p.Rand("ticket", 1<<40)
			if post("book", seat, ticket) {
				if sold[seat] {
					p.Fatalf("seat %d was sold twice", seat)
				}
				sold[seat], mine[seat] = true, ticket
			}
		},
		"cancel": func() {
			seat := simtest.Input(p, seats, "seat")
			if ticket, ok := mine[seat]; ok {
				delete(mine, seat)
				sold[seat] = false // first, because a request that fails may still take effect
				post("cancel", seat, ticket)
			}
		},
	})
}

func check(t *testing.T, cancel Cancel) {
	replica := func(p *sim.Process) {
		go http.ListenAndServe(":80", Handler(simredis.Client(p, "A"), cancel))
		<-p.Context().Done()
	}
	simtest.Check(t, sim.Service().Durable(), replica, simtest.LoadBalancer("shop:80"), simtest.Users(3, customer))
}

func TestCancelInTwoSteps(t *testing.T) {
	simtest.RequireMachines(t)
	check(t, CancelInTwoSteps)
}
