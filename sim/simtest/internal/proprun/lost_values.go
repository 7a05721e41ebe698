package proprun

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/savedinput"
)

// A saved failure proves a fix only if the property draws the values with which it failed. Suppose that the bug needs 137
// parcels, and the draw is narrowed to IntRange(1, 100). The file then passes with its bug. This file notices that, and
// writes:
//
//	TestShip.json no longer replays its failure: the draw "parcels" gave 137 when the file was saved, and gives 9 now.

// A lostValue is a saved value that the property has not drawn again.
type lostValue struct {
	savedinput.Value        // as the file has it
	isDrawn          bool   // the property still has a draw with that label
	now              string // what that draw gives
}

// lostValues compares the values in a file with those of its replay, which may have renamed, reordered and added draws.
func lostValues(saved, replayed []savedinput.Value) (lost []lostValue) {
	unmatched := slices.Clone(replayed)
	for _, was := range saved {
		i := indexOfLabel(unmatched, was.Label)
		// A draw with a new label and the same value is taken for the renamed one.
		if indexOfLabel(replayed, was.Label) < 0 {
			i = slices.IndexFunc(unmatched, func(v savedinput.Value) bool {
				return v.Text == was.Text && indexOfLabel(saved, v.Label) < 0
			})
		}
		if i < 0 {
			lost = append(lost, lostValue{Value: was})
			continue
		}
		if unmatched[i].Text != was.Text {
			lost = append(lost, lostValue{Value: was, isDrawn: true, now: unmatched[i].Text})
		}
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	return lost
}

func indexOfLabel(values []savedinput.Value, label string) int {
	return slices.IndexFunc(values, func(v savedinput.Value) bool { return v.Label == label })
}

func (v lostValue) String() string {
	name := fmt.Sprintf("the draw %q", v.Label)
	if v.Label == "" {
		name = "a draw without a label"
	}
	if !v.isDrawn {
		return fmt.Sprintf("%s gave %s when the file was saved, and the property doesn't make it now", name, v.Text)
	}
	return fmt.Sprintf("%s gave %s when the file was saved, and gives %s now", name, v.Text, v.now)
}

// lostValuesReport returns the failure of a test whose file has lost some values.
func lostValuesReport(file string, lost []lostValue) string {
	const maxListed = 10 // a sequence may have lost thousands
	var b strings.Builder
	fmt.Fprintf(&b, "%s no longer replays its failure: %v. So a pass would prove nothing.\n", file, lost[0])
	b.WriteString("If the failure needs that value, let the property draw it again. If it doesn't, or the value can no longer occur,\n" +
		"remove this from the list rapid_case.values in the file, and keep the rest:")
	for _, v := range lost[:min(len(lost), maxListed)] {
		label, _ := json.Marshal(v.Label) // a string can't fail
		text, _ := json.Marshal(v.Text)
		fmt.Fprintf(&b, "\n\t{\"label\": %s, \"value\": %s}", label, text)
	}
	if len(lost) > maxListed {
		fmt.Fprintf(&b, "\n\tand %d more", len(lost)-maxListed)
	}
	return b.String()
}
