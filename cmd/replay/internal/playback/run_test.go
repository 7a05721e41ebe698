package playback

import (
	"strings"
	"testing"
)

// early keeps what is written before the explanation of a run exists.
type early struct {
	run  *Run
	text string
}

func (e *early) Write(p []byte) (int, error) {
	if e.run.why == nil {
		e.text += string(p)
	}
	return len(p), nil
}

func TestVerdictComesBeforeTheExplanation(t *testing.T) {
	s, err := Load("chrony-slew", nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Run()
	if err != nil {
		t.Fatal(err)
	}
	w := early{run: r}
	if err := r.WriteSummary(&w); err != nil || r.why == nil || !strings.Contains(w.text, "Broken:") {
		t.Errorf("%v; written before the explanation %v: %q", err, r.why, w.text)
	}
}
