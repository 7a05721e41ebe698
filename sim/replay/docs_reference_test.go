package replay

import (
	"encoding/json"
	"regexp"
	"slices"
	"testing"
)

const commandLinePage = "../../docs/reference/command-line.md"

func TestDocsShowTheJSON(t *testing.T) {
	example := regexp.MustCompile("(?s)`go tool replay ([^`]*)` prints:\\s*```json\n(.*?)```")
	match := example.FindStringSubmatch(contentOf(t, commandLinePage))
	if match == nil {
		t.Fatal("the reference has no example of --json")
	}
	_, output, _ := replay(match[1])
	var shown, printed any
	if err := json.Unmarshal([]byte(match[2]), &shown); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(output), &printed); err != nil {
		t.Fatal(err)
	}
	if !isExcerpt(shown, printed) {
		t.Errorf("the reference shows\n%s\nbut the output is\n%s", match[2], output)
	}
}

// isExcerpt reports whether two JSON values are equal, except that the objects of the first may lack keys.
func isExcerpt(part, whole any) bool {
	switch part := part.(type) {
	case map[string]any:
		object, _ := whole.(map[string]any)
		for key, value := range part {
			if !isExcerpt(value, object[key]) {
				return false
			}
		}
		return true
	case []any:
		list, _ := whole.([]any)
		return slices.EqualFunc(part, list, isExcerpt)
	}
	return part == whole
}

// Each factor in the table that opens the guide to tuning is the one that tune advises for the flag of its row.
func TestDocsAdviseTheFactorsOfTune(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\|.*\\| (0\\.\\d+) \\|.*\\| `(--.*)` \\|$")
	rows := row.FindAllStringSubmatch(contentOf(t, "../../docs/tuning.md"), -1)
	if len(rows) == 0 {
		t.Fatal("tuning.md has no table of factors")
	}
	for _, match := range rows {
		shown, flags := match[1], match[2]
		if advised := tuneAsJSON(t, "--ttl 10s "+flags).Factor; advised != shown {
			t.Errorf("tuning.md has the factor %s for %s, but tune advises %s", shown, flags, advised)
		}
	}
}
