package seats

import (
	"context"
	"net/http"

	"github.com/redis/go-redis/v9"
)

// A Cancel frees a seat if a ticket has it.
type Cancel func(ctx context.Context, rdb *redis.Client, seat, ticket string) error

// CancelInTwoSteps has a bug: go-redis repeats a DEL whose reply gets lost, and the seat may be sold in between.
func CancelInTwoSteps(ctx context.Context, rdb *redis.Client, seat, ticket string) error {
	if holder, err := rdb.Get(ctx, seat).Result(); holder != ticket {
		return err
	}
	return rdb.Del(ctx, seat).Err()
}

// Handler books and cancels seats.
func Handler(rdb *redis.Client, cancel Cancel) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /book/{seat}/{ticket}", func(w http.ResponseWriter, r *http.Request) {
		if !rdb.SetNX(r.Context(), r.PathValue("seat"), r.PathValue("ticket"), 0).Val() {
			w.WriteHeader(http.StatusConflict)
		}
	})
	mux.HandleFunc("POST /cancel/{seat}/{ticket}", func(w http.ResponseWriter, r *http.Request) {
		if cancel(r.Context(), rdb, r.PathValue("seat"), r.PathValue("ticket")) != nil {
			w.WriteHeader(http.StatusConflict)
		}
	})
	return mux
}
