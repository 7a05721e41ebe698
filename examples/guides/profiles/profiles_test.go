package profiles

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simtest"
	_ "driftlock/sim/simtest/full"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

var maxRetries = -1 // go-redis sends each command only once

// replica is the service. It runs on each client.
func replica(p *sim.Process) {
	rdb := redis.NewClient(&redis.Options{Addr: "A:6379", MaxRetries: maxRetries})
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /{id}", func(w http.ResponseWriter, r *http.Request) {
		text, err := io.ReadAll(r.Body)
		if err != nil || rdb.Set(r.Context(), r.PathValue("id"), text, 0).Err() != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /{id}", func(w http.ResponseWriter, r *http.Request) {
		text, err := rdb.Get(r.Context(), r.PathValue("id")).Result()
		if err != nil && err != redis.Nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, text)
	})
	go http.ListenAndServe(":80", mux)
	<-p.Context().Done()
}

// send makes one request, and tells the model how it has ended.
func send(method string, id int, body string) (string, model.Outcome) {
	req, _ := http.NewRequest(method, fmt.Sprint("http://profiles/", id), strings.NewReader(body))
	resp, err := (&http.Client{Timeout: 10 * time.Second}).Do(req)
	if err != nil {
		return "", model.Unknown
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), model.OutcomeOf(resp, err)
}

// user lists what a caller of the service can do.
func user(p *sim.Process) {
	ids := rapid.IntRange(1, 2) // few, so that users touch the same profile
	simtest.Repeat(p, map[string]func(){
		"put": func() {
			id, text := simtest.Input(p, ids, "id"), fmt.Sprint(p.Rand("text", 1<<40))
			model.Do(p, func() model.Outcome {
				_, outcome := send("PUT", id, text)
				return outcome
			}, model.Variable[string](p, "profile", id).Becomes(text))
		},
		"get": func() {
			id, text := simtest.Input(p, ids, "id"), ""
			call := model.Do(p, func() (outcome model.Outcome) {
				text, outcome = send("GET", id, "")
				return outcome
			})
			model.Variable[string](p, "profile", id).Saw(call, text)
		},
	})
}

func TestProfiles(t *testing.T) {
	space := sim.Service().Durable() // Redis keeps its data when it crashes
	simtest.Check(t, space, replica, simtest.LoadBalancer("profiles:80"), simtest.Users(2, user))
}
