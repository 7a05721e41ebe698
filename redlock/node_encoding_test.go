package redlock_test

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"driftlock/redlock"
)

// An encodingNode gets each request as another process would.
type encodingNode struct {
	redlock.Node
	copyOver func(to, from *redlock.Request) error
}

func (n encodingNode) Do(reqs []*redlock.Request, replies []redlock.Reply) {
	for i, sent := range reqs {
		received := new(redlock.Request)
		if replies[i].Err = n.copyOver(received, sent); replies[i].Err == nil {
			n.Node.Do([]*redlock.Request{received}, replies[i:i+1])
		}
	}
}

// TestRequestCanBeEncoded: a node or transport of your own may send a whole Request over a network.
func TestRequestCanBeEncoded(t *testing.T) {
	t.Parallel()
	for name, copyOver := range map[string]func(to, from *redlock.Request) error{
		"json": func(to, from *redlock.Request) error {
			data, err := json.Marshal(from)
			return errors.Join(err, json.Unmarshal(data, to))
		},
		"gob": func(to, from *redlock.Request) error {
			var wire bytes.Buffer
			return errors.Join(gob.NewEncoder(&wire).Encode(from), gob.NewDecoder(&wire).Decode(to))
		},
	} {
		inBubble(t, func(t *testing.T) {
			l := lockOver(t, []redlock.Node{encodingNode{newFakeNodes(1)[0], copyOver}}, redlock.WithFencing())
			if _, err := l.TryAcquire(t.Context(), "k", time.Minute); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
