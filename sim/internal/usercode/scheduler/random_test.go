package scheduler

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"hash/maphash"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	_ "unsafe" // for linkname

	"driftlock/internal/testkit/machines"
)

//go:linkname fastrand runtime.fastrand
func fastrand() uint32

//go:linkname fastrandn runtime.fastrandn
func fastrandn(n uint32) uint32

//go:linkname fastrand64 runtime.fastrand64
func fastrand64() uint64

var globalMap, globalSyncMap = func() (map[string]int, *sync.Map) {
	plain, concurrent := map[string]int{}, new(sync.Map)
	for i := range 100 {
		plain[fmt.Sprintf("%020d", i)] = i // from Go 1.28 on, only long keys are hashed with AES
		concurrent.Store(i, i)
	}
	return plain, concurrent
}()

// order returns in which order ten functions run.
func order(start func(func())) (got []int) {
	ran := make(chan int, 10)
	for i := range cap(ran) {
		start(func() { ran <- i })
	}
	for range cap(ran) {
		got = append(got, <-ran)
	}
	return got
}

// sources has everything that the seed decides.
var sources = map[string]func() any{
	"math/rand":    func() any { return oldrand.Int63() },
	"math/rand/v2": func() any { return rand.Uint64() },
	"crypto/rand":  func() any { return cryptorand.Text() },
	"maphash":      func() any { return maphash.String(maphash.MakeSeed(), "x") },
	"fastrand":     func() any { return fastrand() },
	"fastrandn":    func() any { return fastrandn(1 << 30) },
	"fastrand64":   func() any { return fastrand64() },
	"goroutines":   func() any { return order(func(f func()) { go f() }) },
	"timers":       func() any { return order(func(f func()) { time.AfterFunc(time.Second, f) }) },
	"global map":   func() any { return slices.Collect(maps.Values(globalMap)) },
	"map on the stack": func() any {
		m := map[int]bool{}
		for i := range 100 {
			m[i] = true
		}
		var keys []int
		for key := range m {
			keys = append(keys, key)
		}
		return keys
	},
	"select": func() any {
		bits, text := make(chan string, 1), ""
		for range 64 {
			select {
			case bits <- "0":
			case bits <- "1":
			}
			text += <-bits
		}
		return text
	},
}

func drawn(t *testing.T, seed uint64, source func() any) (text string) {
	simulate(t, seed, func() { text = fmt.Sprint(source(), source()) })
	return text
}

func TestSeedDecides(t *testing.T) {
	dir := t.TempDir()
	all := maps.Clone(sources)
	all["MkdirTemp"] = func() any {
		name, err := os.MkdirTemp(dir, "")
		equal(t, "MkdirTemp", err, nil)
		os.Remove(name)
		return name
	}
	for name, source := range all {
		distinct := map[string]bool{}
		for seed := range uint64(8) {
			first := drawn(t, seed, source)
			equal(t, name+" again", drawn(t, seed, source), first)
			distinct[first] = true
		}
		if len(distinct) < 4 {
			t.Errorf("%s: 8 seeds give %d results", name, len(distinct))
		}
	}
}

// inChild returns what a test prints in another process.
func inChild(t *testing.T, env ...string) string {
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = slices.Concat(os.Environ(), env, []string{"MACHINES_CHILD=1"})
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

func TestSameInAnotherProcess(t *testing.T) {
	machines.Need(t)
	if os.Getenv("MACHINES_CHILD") == "" {
		for _, hash := range []string{"GODEBUG=", "GODEBUG=cpu.aes=off"} {
			equal(t, hash, inChild(t, hash, "GOMAXPROCS=8", "GOGC=1"), inChild(t, hash, "GOMAXPROCS=1"))
		}
		return
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		fmt.Println(name, drawn(t, 1, sources[name]))
	}
	for key := range globalSyncMap.Range {
		fmt.Print(key, " ")
	}
}

func TestRandomOutside(t *testing.T) {
	simulate(t, 1, func() {})
	if name := os.Getenv("MACHINES_SOURCE"); name != "" {
		for range 10 {
			fmt.Println(sources[name]())
		}
		return
	}
	for _, name := range []string{"math/rand", "math/rand/v2", "crypto/rand", "maphash", "global map", "select"} {
		first := inChild(t, "MACHINES_SOURCE="+name)
		if inChild(t, "MACHINES_SOURCE="+name) == first {
			t.Errorf("%s repeats outside a machine", name)
		}
	}
}

func TestContextOrder(t *testing.T) {
	for seed := range uint64(50) {
		simulate(t, seed, func() {
			parent, cancel := context.WithCancel(context.Background())
			older, cancelOlder := context.WithCancel(parent)
			defer cancelOlder()
			younger, cancelYounger := context.WithTimeout(parent, time.Hour)
			defer cancelYounger()
			go cancel()
			select {
			case <-older.Done():
			case <-younger.Done():
				t.Error("the younger child ended first")
			}
		})
	}
}

// The channels of new timers have falling addresses if they reuse memory that the collector has freed.
func TestTimersOfOneSelect(t *testing.T) {
	winners := func(collectEvery int) (text string) {
		simulate(t, 1, func() {
			for i := range 100 {
				first := time.After(time.Second)
				if i%collectEvery == 1 {
					Aside(runtime.GC)
				}
				select {
				case <-first:
					text += "1"
				case <-time.After(time.Second):
					text += "2"
				}
			}
		})
		return text
	}
	equal(t, "the timers that win", winners(3), winners(7))
}
