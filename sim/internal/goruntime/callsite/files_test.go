package callsite

import (
	"runtime"
	"slices"
	"testing"
)

func TestFilesWithOneNameGetTheirFolders(t *testing.T) {
	all := []string{"/app/cmd/api/users.go", "/app/v2/api/users.go", "/app/data/users.go", "/app/data/superusers.go"}
	for i, want := range []string{"cmd/api/users.go", "v2/api/users.go", "data/users.go", "superusers.go"} {
		if got := shortName(all[i], all); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if _, here, _, _ := runtime.Caller(0); !slices.Contains(usersFiles(), here) {
		t.Errorf("%s is not among %q", here, usersFiles())
	}
}

func TestJanitorOfALibraryIsNoHang(t *testing.T) {
	traces := "goroutine 1 [sync.WaitGroup.Wait]:\nsync.(*WaitGroup).Wait()\n\t/go/wg.go:1\nmain.run()\n\t/app/main.go:2\n" +
		module + "/sim/internal/run/world.(*World).Do()\n\t/sim/driver.go:3\n\n" +
		"goroutine 2 [select]:\nexample.org/pool.purge()\n\t/pool/pool.go:4\ncreated by example.org/pool.New in goroutine 1\n\t/pool/pool.go:5\n\n" +
		"goroutine 3 [select]:\nmain.work()\n\t/app/main.go:6\ncreated by main.run in goroutine 1\n\t/app/main.go:7"
	if hangs := Hangs(traces); len(hangs) != 1 || hangs[0].Function() != "main.work" {
		t.Errorf("got %v", hangs)
	}
}
