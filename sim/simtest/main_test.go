package simtest_test

import (
	"flag"
	"os"
	"testing"
)

// TestMain runs more tests at a time than there are processors, because most of them wait for
// other programs.
func TestMain(m *testing.M) {
	flag.Parse()
	flag.Set("test.parallel", "8")
	os.Exit(m.Run())
}
