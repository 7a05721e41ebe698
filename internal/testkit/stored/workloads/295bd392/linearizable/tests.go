package linearizable

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/anishathalye/porcupine"
	"github.com/redis/go-redis/v9"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestWithCache", F: TestWithCache},
}

// A request is a GET, or a PUT of a value.
type request struct{ method, value string }

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		if r := input.(request); r.method == http.MethodPut {
			return true, r.value
		}
		return output == state, state
	},
}

// A history has the operations of all users in one run.
type history struct {
	mu         sync.Mutex
	operations []porcupine.Operation
	lines      []string
}

// historyOf returns that of the run, which is checked when the run has ended.
func historyOf(p *sim.Process) *history {
	return p.Shared("history", func() any {
		h := new(history)
		p.Cleanup(func() {
			if !porcupine.CheckOperations(register, h.operations) {
				p.Fatalf("these responses are not linearizable:\n%s", strings.Join(h.lines, "\n"))
			}
		})
		return h
	}).(*history)
}

// record sends a request. A PUT that has failed may take effect at any later time, and a GET that has failed says nothing.
func (h *history) record(p *sim.Process, r request) {
	began := p.TrueTime()
	body, ok := send(r)
	returned, result := p.TrueTime(), fmt.Sprintf("%q at %v", body, p.TrueTime())
	switch {
	case !ok && r.method == http.MethodGet:
		return
	case !ok:
		returned, result = math.MaxInt64, "unknown"
	case body != "" && !strings.HasPrefix(body, p.Name()):
		p.Reached("a user reads the value of another")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	operation := porcupine.Operation{Input: r, Call: int64(began), Output: body, Return: int64(returned)}
	h.operations = append(h.operations, operation)
	h.lines = append(h.lines, fmt.Sprintf("%s at %v: %s /register/%s → %s", p.Name(), began, r.method, r.value, result))
}

func send(r request) (body string, ok bool) {
	req, _ := http.NewRequest(r.method, "http://register:8080/register/"+r.value, nil)
	req.Close = true // so that each request may go to another replica
	res, err := (&http.Client{Timeout: 5 * time.Second}).Do(req)
	if err != nil {
		return "", false
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return string(text), err == nil && res.StatusCode == http.StatusOK
}

func user(p *sim.Process) {
	h := historyOf(p)
	for i := 0; i < 6 && p.Sleep(time.Duration(p.Rand("think", int64(8*time.Second)))) == nil; i++ {
		if p.Rand("method", 2) == 0 {
			h.record(p, request{http.MethodPut, fmt.Sprint(p.Name(), "-", i)})
		} else {
			h.record(p, request{method: http.MethodGet})
		}
	}
}

func isLinearizable(t *testing.T, cacheFor time.Duration) {
	replica := func(p *sim.Process) {
		options := simredis.Options(p, "A")
		options.MaxRetries = -1
		server := &http.Server{Addr: ":8080", Handler: Register(redis.NewClient(options), cacheFor)}
		go server.ListenAndServe()
		<-p.Context().Done()
		server.Close()
	}
	simtest.Check(t, sim.Service().Durable(), replica, simtest.LoadBalancer("register:8080"), simtest.Users(2, user),
		simtest.Sometimes("a user reads the value of another"))
}

func TestWithCache(t *testing.T) {
	isLinearizable(t, 10*time.Second)
}
