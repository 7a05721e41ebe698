package deposits

import (
	"io"
	"net/http"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestUnfenced", F: TestUnfenced},
}

// replica runs the service, and a customer who sends it three deposits.
func replica(p *sim.Process) {
	go func() {
		for i := 0; i < 3 && p.Sleep(time.Second) == nil; i++ {
			if resp, err := http.Post("http://localhost:8080/deposits/alice?amount=10", "", nil); err == nil {
				resp.Body.Close()
			}
		}
	}()
	Run(p.Context(), Config{Listen: ":8080", Health: ":8081", Redis: "A:6379", Storage: "http://storage"})
}

// unfenced is a storage service that ignores the tokens.
func unfenced(p *sim.Process) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if balance := p.Resource(r.URL.Path); r.Method == http.MethodPut {
			balance.Write(r.Context())
		} else if balance.Read(r.Context()) == nil {
			io.WriteString(w, "0")
		}
	})
}

func TestUnfenced(t *testing.T) {
	simtest.Check(t, sim.Service().Durable(), replica, simtest.HTTPHost("storage", unfenced))
}
