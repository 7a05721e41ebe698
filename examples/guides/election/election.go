// Package election is an example of docs/peers.md. Peers elect a leader over HTTP, without any server.
package election

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

// Term is for how long a peer that has voted votes for no other.
const Term = 3 * time.Second

// A Peer votes, and stands for election.
type Peer struct {
	Peers     []string      // all of them, itself included
	Allowance time.Duration // by which it stops leading before the end of its term

	mu       sync.Mutex
	promised time.Time // until when it votes for no other
}

// ServeHTTP votes.
func (p *Peer) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().Before(p.promised) {
		w.WriteHeader(http.StatusConflict)
		return
	}
	p.promised = time.Now().Add(Term)
}

// Run calls lead for each term that the peer wins, until ctx ends. The context of lead ends with the term.
func (p *Peer) Run(ctx context.Context, lead func(context.Context)) {
	p.promised = time.Now().Add(Term) // it may have voted before a restart
	server := &http.Server{Addr: ":7000", Handler: p}
	go server.ListenAndServe()
	defer server.Close()
	for {
		select {
		case <-time.After(rand.N(2 * Term)):
		case <-ctx.Done():
			return
		}
		term, end := context.WithTimeout(ctx, Term-p.Allowance) // from before the first request
		if p.votes() > len(p.Peers)/2 && term.Err() == nil {
			lead(term)
		}
		end()
	}
}

func (p *Peer) votes() (yes int) {
	client := &http.Client{Timeout: Term / 3}
	for _, peer := range p.Peers {
		if response, err := client.Post("http://"+peer+":7000/vote", "", nil); err == nil {
			if response.Body.Close(); response.StatusCode == http.StatusOK {
				yes++
			}
		}
	}
	return yes
}
