package linearizable

import (
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// Register serves GET and PUT of the value. If it may cache that, a replica answers with the value of its own last PUT,
// which misses those of other replicas.
//
// The client must not retry, because a SET that is executed twice can undo a later one.
func Register(rdb *redis.Client, cacheFor time.Duration) http.Handler {
	type entry struct {
		value   string
		expires time.Time
	}
	var cache atomic.Pointer[entry]
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /register/{value}", func(w http.ResponseWriter, r *http.Request) {
		value := r.PathValue("value")
		if err := rdb.Set(r.Context(), "register", value, 0).Err(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else if cacheFor > 0 {
			cache.Store(&entry{value, time.Now().Add(cacheFor)})
		}
	})
	mux.HandleFunc("GET /register/", func(w http.ResponseWriter, r *http.Request) {
		if cached := cache.Load(); cached != nil && time.Now().Before(cached.expires) {
			io.WriteString(w, cached.value)
			return
		}
		value, err := rdb.Get(r.Context(), "register").Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		io.WriteString(w, value)
	})
	return mux
}
