package application

import (
	"net/http"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// guarded is a main that answers with a status, but with a server error on c1.
func guarded(status int) sim.Workload {
	return func(p *sim.Process) {
		simtest.Main(p, func() {
			http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(map[bool]int{true: http.StatusBadGateway, false: status}[p.Name() == "c1"])
			})
			http.ListenAndServe(":8080", nil)
		})
	}
}

func TestOnlyRefusals(t *testing.T) {
	const notice = "Warning: Every request to shop:8080 got 401 or 403"
	user := func(p *sim.Process) {
		for p.Sleep(10*time.Second) == nil {
			get("http://shop:8080")
			http.DefaultClient.CloseIdleConnections()
		}
	}
	for name, c := range map[string]struct {
		status  int
		allowed []string
		want    string
	}{
		"401":     {http.StatusUnauthorized, nil, notice},
		"403":     {http.StatusForbidden, nil, notice},
		"409":     {http.StatusConflict, nil, "!Every request"},
		"allowed": {http.StatusForbidden, []string{"HTTP to shop:8080"}, "!Every request"},
	} {
		t.Run(name, func(t *testing.T) {
			prints(t, func() {
				simtest.Check(t, sim.Service().Calm(), guarded(c.status), simtest.OwnVariables(), besideAssembly,
					simtest.LoadBalancer("shop:8080"), simtest.Users(2, user), simtest.AllowErrors(c.allowed...))
			}, c.want, map[bool]string{true: "FAIL", false: "PASS"}[c.want == notice])
		})
	}
}

func TestUsersAreNotTheApplication(t *testing.T) {
	var j journal
	t.Setenv("HOSTNAME", "the test")
	note := func(p *sim.Process) {
		if p.Sleep(time.Second) == nil { // the first attempt at the run ends at once, because a registry is shared
			j.add(p, os.Getenv("HOSTNAME"))
		}
	}
	run(t, calm(), note, simtest.Users(1, note))
	j.want(t, "c1 c1", "c2 c2", "u1 the test")
}
