package jsonfile

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/internal/textio/input"
	"driftlock/sim/internal/base/bytetext"
)

// scalars reads each scalar with or without quotes.
var scalars = json.JoinUnmarshalers(
	scalar(readDuration),
	scalar(ReadInt[int]),
	scalar(ReadInt[int64]),
	scalar(readUint),
	scalar(readFloat),
	scalar(readBool),
	scalar(readTime),
	bytetext.Unmarshalers,
)

// ScalarText reads the next string or number. It leaves other values to the default decoder.
func ScalarText(d *jsontext.Decoder) (string, error) {
	if kind := d.PeekKind(); kind != '"' && kind != '0' {
		return "", errors.ErrUnsupported
	}
	token, err := d.ReadToken()
	return token.String(), err
}

func scalar[T any](read func(text string, into T) error) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(d *jsontext.Decoder, into T) error {
		text, err := ScalarText(d)
		if err != nil {
			return err
		}
		return read(text, into)
	})
}

func readDuration(text string, into *clock.Duration) error { return into.UnmarshalText([]byte(text)) }

func readUint(text string, into *uint64) (err error) {
	*into, err = input.Count(text)
	return err
}

// ReadInt accepts negative numbers, so that the caller can say which range is allowed.
func ReadInt[T int | int64](text string, into *T) error {
	digits, negative := strings.CutPrefix(text, "-")
	n, err := input.Count(digits)
	if T(n) < 0 || uint64(T(n)) != n {
		return fmt.Errorf("%.40q is too large", text)
	}
	*into = T(n)
	if negative {
		*into = -*into
	}
	return err
}

func readBool(text string, into *bool) error {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on", "1":
		*into = true
	case "false", "no", "off", "0":
		*into = false
	default:
		return fmt.Errorf("got %.40q, want true or false", text)
	}
	return nil
}

// Folded returns the form in which the decoder compares field names.
func Folded(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "").Replace(name))
}

func readFloat(text string, into *float64) (err error) {
	if *into, err = strconv.ParseFloat(text, 64); err != nil {
		p, err := input.ParseProportion(text)
		if err != nil {
			return err
		}
		*into = math.NaN()
		if p.Value != nil && !p.HasUnit {
			*into, _ = p.Value.Float64()
		}
	}
	if math.IsNaN(*into) || math.IsInf(*into, 0) {
		return fmt.Errorf("got %.40q, want a number without a unit", text)
	}
	return nil
}

// readTime reads RFC 3339, also with a space for the T, or without the colon of the offset.
func readTime(text string, into *time.Time) (err error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} {
		if *into, err = time.Parse(layout, strings.Replace(strings.TrimSpace(text), " ", "T", 1)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("got %.40q, want %s", text, expected["time.Time"])
}
