package instead

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestPage: the page shows only statements that the examples run.
func TestPage(t *testing.T) {
	t.Parallel()
	read := func(file string) string {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(string(b)), " ")
	}
	page, source := read("../../../../docs/stores-and-fencing.md"), read("examples_test.go")+read("queue_test.go")
	blocks := regexp.MustCompile("```sql (.*?) ```").FindAllStringSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Error("the page shows no statement")
	}
	for _, block := range blocks {
		for statement := range strings.SplitSeq(block[1], "; ") {
			if !strings.Contains(source, statement) {
				t.Errorf("no example runs %s", statement)
			}
		}
	}
}
