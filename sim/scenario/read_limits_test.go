package scenario

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
)

// withList returns the start of a file, up to the end of n empty objects in a list. A reader that gets to the end of
// that text reports a syntax error.
func withList(opening string, n int) []byte { return []byte(opening + strings.Repeat("{},", n)) }

func TestLongListIsRefusedBeforeItsEnd(t *testing.T) {
	for opening, want := range map[string]string{
		`{"clients":[`:              "x: clients[64]: a scenario has at most 64 clients",
		`{"clients":[{},{"steps":[`: "x: clients[1].steps[10000]: a client has at most 10000 steps",
		`{"network":{"rules":[`:     "x: network.rules[10000]: a network has at most 10000 rules",
		`{"network":{"cuts":[`:      "x: network.cuts[10000]: a network has at most 10000 cuts",
	} {
		if _, err := Parse("x", withList(opening, 2_000_000)); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	largest := Plain(MaxMachines, MaxMachines)
	if _, err := Parse("x", largest.AppendJSON(nil)); err != nil {
		t.Error(err)
	}
}

func TestEachListHasALimit(t *testing.T) {
	testkit.Long(t)
	openings := listsIn(reflect.TypeFor[Scenario](), "")
	if !slices.Contains(openings, `{"clients":[{"steps":[`) {
		t.Fatalf("the steps are not among the lists %q", openings)
	}
	for _, opening := range openings {
		if _, err := Parse("x", withList(opening, maxElements+1)); !strings.Contains(fmt.Sprint(err), "has at most") {
			t.Errorf("%s needs an entry in listLimits: %v", opening, err)
		}
	}
}

// listsIn returns the JSON that leads into each list of objects within a type.
func listsIn(t reflect.Type, opening string) (openings []string) {
	switch t.Kind() {
	case reflect.Pointer:
		return listsIn(t.Elem(), opening)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Struct {
			return append(listsIn(t.Elem(), opening+"["), opening+"[")
		}
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
				openings = append(openings, listsIn(f.Type, fmt.Sprintf("%s{%q:", opening, name))...)
			}
		}
	}
	return openings
}

func TestUnreportedProblemsTakeNoMemory(t *testing.T) {
	sc := Plain(1, 1)
	sc.Clients[0].Steps = slices.Repeat([]Step{{Do: "sleep", For: -1}}, 1000)
	c := checker{Scenario: &sc, names: []string{"c1", "A"}}
	c.machines()
	if len(c.problems) != maxProblems {
		t.Errorf("%d problems are kept, want %d", len(c.problems), maxProblems)
	}
}
