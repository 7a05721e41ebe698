package sweep

import (
	"fmt"
	"io"

	"driftlock/internal/job"
	"driftlock/sim/story"
)

// ReplayVariable is the environment variable with the address of the one run that a sweep in the
// user's program is to repeat.
const ReplayVariable = "DRIFTLOCK_RUN"

// Locate returns the cell and the seed of an address. The cell is -1 if the sweep has no such cell.
func (s *Sweep) Locate(address string) (cell int, seed uint64, err error) {
	if seed, _, err = splitAddress(address); err != nil {
		return 0, 0, fmt.Errorf("%s=%w", ReplayVariable, err)
	}
	for cell := range s.Cells() {
		if s.address(s.Setting(cell), seed) == address {
			return cell, seed, nil
		}
	}
	return -1, seed, nil
}

// Replay adds one run to result, and prints its verdict and trace. A violation is an error.
func (s *Sweep) Replay(out io.Writer, cell int, seed uint64, result *Result) error {
	w := s.newWorker(job.Whole)
	defer w.Close()
	tally, err := w.measure(cell, seed)
	if err != nil {
		return err
	}
	if tally.Runs == 0 {
		return fmt.Errorf("the cell cannot run: %s", tally.Obstacle)
	}
	result.cell(cell).add(&tally)

	h, v := w.History(), *w.Check()
	if w.failure != nil {
		fmt.Fprint(out, w.failure)
	} else {
		story.Summary(out, h.Scenario, v, nil)
	}
	fmt.Fprintln(out)
	story.Draw(h, v).Write(out)
	fmt.Fprintln(out)
	if err := story.Story(out, h, v, false); err != nil {
		return err
	}
	if x := tally.First; x != nil {
		return fmt.Errorf("replayed %s: %s: %s", s.address(w.setting, seed), x.Invariant, x.Text)
	}
	return nil
}
