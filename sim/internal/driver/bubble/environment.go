package bubble

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// An environment is a runtimehook.Environment. Goroutines may use it without a mutex of their own, as they may the real one.
type environment struct {
	mu     sync.Mutex
	values map[string]string
}

// newEnvironment takes settings such as "HOME=/root". Of two for one key, the later counts.
func newEnvironment(settings []string) *environment {
	e := &environment{values: map[string]string{}}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		e.values[key] = value
	}
	return e
}

func (e *environment) Lookup(key string) (value string, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	value, ok = e.values[key]
	return value, ok
}

func (e *environment) Set(key, value string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.values[key] = value
}

func (e *environment) Unset(key string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.values, key)
}

func (e *environment) Clear() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.values)
}

func (e *environment) List() (settings []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(e.values)) {
		settings = append(settings, key+"="+e.values[key])
	}
	return settings
}
