package tickets

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync"
	"time"

	_ "github.com/lib/pq"
)

const schema = `CREATE TABLE seat (id int PRIMARY KEY, sold bool NOT NULL DEFAULT false);
	INSERT INTO seat SELECT generate_series(1, 4)`

var (
	db      *sql.DB
	selling sync.Mutex
)

func main() {
	var err error
	db, err = sql.Open("postgres", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /seats", buy)
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func buy(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 3*time.Second)
	defer cancel()
	seat, err := sell(ctx)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		http.Error(w, "sold out", http.StatusGone)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Location", fmt.Sprint("/seats/", seat))
		w.WriteHeader(http.StatusCreated)
	}
}

func sell(ctx context.Context) (seat int, err error) {
	selling.Lock()
	defer selling.Unlock()
	update := "UPDATE seat SET sold = true WHERE id = $1"
	for {
		err := db.QueryRowContext(ctx, "SELECT id FROM seat WHERE NOT sold ORDER BY id LIMIT 1").Scan(&seat)
		if err != nil {
			return 0, err
		}
		result, err := db.ExecContext(ctx, update, seat)
		if err != nil {
			return 0, err
		}
		if n, _ := result.RowsAffected(); n == 1 {
			return seat, nil
		}
	}
}
