package leaderelection

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/redis/go-redis/v9"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

type record = resourcelock.LeaderElectionRecord

// A store stands in for the API server: it keeps the election's record in Redis, with compare-and-swap.
type store struct {
	redis    *redis.Client
	identity string
	seen     string // the record as it was last read or written
}

const compareAndSwap = `
if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return redis.error_reply("conflict") end
return redis.call("SET", KEYS[1], ARGV[2])`

func (s *store) Get(ctx context.Context) (*record, []byte, error) {
	raw, err := s.redis.Get(ctx, "lease").Bytes()
	if errors.Is(err, redis.Nil) {
		err = apierrors.NewNotFound(schema.GroupResource{}, "lease")
	}
	if err != nil {
		return nil, nil, err
	}
	s.seen = string(raw)
	r := new(record)
	return r, raw, json.Unmarshal(raw, r)
}

func (s *store) Update(ctx context.Context, r record) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := s.redis.Eval(ctx, compareAndSwap, []string{"lease"}, s.seen, raw).Err(); err != nil {
		return err
	}
	s.seen = string(raw)
	return nil
}

func (s *store) Create(ctx context.Context, r record) error { return s.Update(ctx, r) }
func (s *store) RecordEvent(string)                         {}
func (s *store) Identity() string                           { return s.identity }
func (s *store) Describe() string                           { return "lease" }
