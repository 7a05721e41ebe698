package measurement

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"

	"driftlock/internal/textio/output"
	"driftlock/internal/textio/textfile"
	"driftlock/sim/internal/base/jsonfile"
	"driftlock/sim/internal/base/spell"
	"driftlock/sim/internal/driftfactor"
)

// maxServers bounds the memory for a file: three bytes of text make a Server.
const maxServers = 10_000

// files allows foreign fields, because "measure --json" prints its advice beside the measurement.
var files = jsonfile.Reader{
	Hint:         spell.Typo,
	AllowForeign: true,
	Scalars:      jsonfile.AtMost[Server]("a measurement", maxServers, "servers"),
}

// Output is the kind of file that a measurement may replace.
var Output = output.Kind{Name: "a measurement", Is: func(file string) bool {
	_, err := Load(file)
	return err == nil
}}

// Load reads a measurement file, or the output of "measure --json".
func Load(file string) (*Result, error) {
	text, err := textfile.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r := new(Result)
	err = r.decode(text)
	switch {
	case err == nil:
		return r, nil
	case r.hasFormat():
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return nil, fmt.Errorf(`%s: %w. A measurement is the file that "replay measure --out" writes. `+
		"If you have a rate from elsewhere, such as a log of chrony, give it as in --drift 12ppm", file, err)
}

func (r *Result) hasFormat() bool { return strings.EqualFold(strings.TrimSpace(r.Format), Format) }

func (r *Result) decode(file []byte) error {
	text, err := textfile.JSON(file)
	if err != nil {
		return err
	}
	if err := files.Decode(text, r); err != nil {
		return err
	}
	if err := r.check(); err != nil {
		return err
	}
	return r.checkRates(text)
}

func (r *Result) check() error {
	switch {
	case !r.hasFormat():
		return fmt.Errorf(`not a measurement: format is %.40q, and must be %q`, r.Format, Format)
	case r.For <= 0:
		return fmt.Errorf("for: is %v, and must be above 0", r.For)
	case len(r.Measured()) == 0:
		return errors.New("servers: no server was measured")
	case r.StatedError != nil && *r.StatedError < 0:
		return fmt.Errorf("stated_clock_error: is %v, and must not be negative", *r.StatedError)
	}
	if _, err := driftfactor.FindClock(r.StatedClock, driftfactor.Clocks); err != nil {
		return fmt.Errorf("stated_clock: %w", err)
	}
	return nil
}

// checkRates reads the text again, because in a Server a missing rate looks like a perfect clock. A rate that has only
// its bounds gets the worse of them.
func (r *Result) checkRates(text []byte) error {
	var written struct {
		Servers []struct {
			Rate struct{ Value, Low, High *float64 } `json:"rate_ppm"`
		} `json:"servers"`
	}
	if err := json.Unmarshal(text, &written, files.Options()); err != nil {
		return err
	}
	for i := range r.Servers {
		s, rate := &r.Servers[i], written.Servers[i].Rate
		switch {
		case s.Failed != "":
		case rate.Value == nil && (rate.Low == nil || rate.High == nil):
			return fmt.Errorf("servers[%d].rate_ppm: is missing for %q: give its value, or its low and its high", i, s.Name)
		case s.Rate.Low > s.Rate.High:
			return fmt.Errorf("servers[%d].rate_ppm: its low is above its high for %q", i, s.Name)
		case rate.Value == nil:
			s.Rate.Value, s.lacksRate = s.Rate.worst(), true
		}
	}
	return nil
}
