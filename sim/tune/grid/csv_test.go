package grid

import (
	"bytes"
	"encoding/csv"
	"slices"
	"testing"

	"driftlock/clock"
)

func TestCSVHasNoFormulas(t *testing.T) {
	for label, want := range map[string]string{
		"=1+1": "'=1+1", "+jitter": "'+jitter", "-5ms": "'-5ms", "@a": "'@a", "\t=1": "'\t=1", "-1+2": "'-1+2",
		"-5": "-5", "+1.5e-3": "+1.5e-3", "a=b": "a=b",
	} {
		v := Value{Text: label, Number: -2}
		g := Grid{
			Axes:  []Axis{{Name: "=x", Values: []Value{v}}},
			Cells: []Cell{{At: map[string]Value{"=x": v}, WorstMargin: new(clock.Duration(-5e8))}},
		}
		var text bytes.Buffer
		if err := g.WriteCSV(&text); err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(&text).ReadAll()
		if err != nil || rows[0][0] != "'=x" || rows[1][0] != "-2" || rows[1][1] != want || !slices.Contains(rows[1], "-0.5") {
			t.Errorf("%q: got %q, %v", label, rows, err)
		}
	}
}

func TestCSVHeaderHasNoControlCharacters(t *testing.T) {
	g := Grid{Cells: []Cell{{Counts: map[string]int{"sold\x1b[2J\n::error::x": 1}}}}
	var text bytes.Buffer
	if err := g.WriteCSV(&text); err != nil {
		t.Fatal(err)
	}
	if want := `reached:sold\x1b[2J\n`; !bytes.Contains(text.Bytes(), []byte(want)) {
		t.Errorf("got %q, want a column that begins with %s", &text, want)
	}
}
