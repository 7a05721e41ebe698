package leaderelection

import (
	"encoding/json"
	"net/http"
	"strconv"
	"sync"

	"driftlock/sim"

	coordination "k8s.io/api/coordination/v1"
)

// apiServer keeps one Lease, as the API server of Kubernetes does: a write needs the latest resource version.
func apiServer(*sim.Process) http.Handler {
	var mu sync.Mutex
	var stored coordination.Lease
	writes := 0
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var sent coordination.Lease
		isWrite := r.Method != http.MethodGet
		if isWrite && json.NewDecoder(r.Body).Decode(&sent) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		switch {
		case writes == 0 && r.Method != http.MethodPost:
			w.WriteHeader(http.StatusNotFound)
			return
		case isWrite && sent.ResourceVersion != stored.ResourceVersion:
			w.WriteHeader(http.StatusConflict)
			return
		case isWrite:
			writes++
			stored = sent
			stored.ResourceVersion = strconv.Itoa(writes)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(stored) // the client may be gone
	})
}
