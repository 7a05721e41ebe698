package page

import (
	"bytes"

	"driftlock/internal/textio/output"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
)

// Write writes the page of a run to a file, and creates its folder if it has to. It replaces an older
// page of its kind, but no other file.
func Write(file string, h *history.History, v invariants.Verdict, o Options) error {
	var text bytes.Buffer
	if err := HTML(&text, h, v, o); err != nil {
		return err
	}
	if o.Play {
		return output.PlayPage.Write(file, text.Bytes())
	}
	return output.RunPage.Write(file, text.Bytes())
}
