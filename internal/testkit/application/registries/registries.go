// Package registries registers with shared packages while it is initialized, and each of those refuses a name twice.
package registries

import (
	"database/sql"
	"database/sql/driver"
	"expvar"
	"flag"
	"net/http"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

var (
	Name   = flag.String("name", "none", "")
	Orders = promauto.NewCounter(prometheus.CounterOpts{Name: "orders_total"})
	Visits = expvar.NewInt("visits")

	// DB is opened after the registrations, in the same function.
	DB *sql.DB
)

// A Driver knows on which machine it was registered.
type Driver struct {
	driver.Driver
	Host string
}

func init() { setUp() }

func setUp() {
	host, _ := os.Hostname()
	sql.Register("shop", Driver{Host: host})
	http.HandleFunc("/host", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(host)) })
	DB, _ = sql.Open("shop", "")
}
