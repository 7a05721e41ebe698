package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"driftlock/sim/replay/internal/measurement"
)

// checkMeasurementFile finds out before a long measurement whether file may and can be written.
func checkMeasurementFile(file string) error {
	if file == "" {
		return nil
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("--out %s: not a regular file; for standard output use --json", file)
	}
	if err := measurement.Output.Check(file); err != nil {
		return err
	}
	probe, err := os.CreateTemp(filepath.Dir(file), ".measure")
	if err != nil {
		return fmt.Errorf("--out %s: %w", file, errors.Unwrap(err))
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

func saveMeasurement(file string, r *measurement.Result) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return measurement.Output.Write(file, append(text, '\n'))
}
