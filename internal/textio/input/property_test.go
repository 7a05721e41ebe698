package input

import (
	"flag"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"

	"pgregory.net/rapid"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", testkit.Seed()) // the command line overrides both
	flag.Set("rapid.checks", "2000")
	m.Run()
}

// A spelling is a text, and what it means in the parser's smallest unit.
type spelling struct {
	text  string
	value int64
	bare  bool // digits only
}

type unit struct {
	name string
	size int64
}

// spellings draws numbers up to most with up to two decimals, each with one of the units.
func spellings(most int64, marks []string, units ...unit) *rapid.Generator[spelling] {
	return rapid.Custom(func(t *rapid.T) spelling {
		u, whole := rapid.SampledFrom(units).Draw(t, "unit"), rapid.Int64Range(0, most).Draw(t, "whole")
		s := spelling{text: fmt.Sprint(whole), value: whole * u.size}
		if u.size >= 100 && rapid.Bool().Draw(t, "has decimals") {
			hundredths := rapid.Int64Range(0, 99).Draw(t, "hundredths")
			s.text += fmt.Sprintf("%s%02d", rapid.SampledFrom(marks).Draw(t, "mark"), hundredths)
			s.value += hundredths * u.size / 100
		}
		s.text += u.name
		s.bare = strings.Trim(s.text, "0123456789") == ""
		return s
	})
}

func factorPPB(s string) (int64, error) {
	text, err := Factor(s)
	if err != nil {
		return 0, err
	}
	r, _ := new(big.Rat).SetString(text)
	return r.Mul(r, big.NewRat(1e9, 1)).Num().Int64(), nil
}

var (
	bothMarks = []string{".", ","}
	shares    = rapid.OneOf(
		spellings(0, bothMarks, unit{"", 1e9}),
		spellings(99, bothMarks, unit{"%", 1e7}, unit{" %", 1e7}, unit{"ppm", 1e3}, unit{" PPB", 1}),
	)
	parsers = map[string]struct {
		parse  func(string) (int64, error)
		values *rapid.Generator[spelling]
	}{
		"Factor": {factorPPB, shares},
		"Drift":  {Drift, shares},
		"Count": {
			func(s string) (int64, error) { n, err := Count(s); return int64(n), err },
			spellings(2000, []string{"."}, unit{"", 1}, unit{"k", 1e3}, unit{" M", 1e6}, unit{"e3", 1e3}),
		},
		"Duration": {
			func(s string) (int64, error) { d, err := Duration(s); return int64(d), err },
			spellings(2000, bothMarks, unit{"ns", 1}, unit{"µs", 1e3}, unit{"ms", 1e6}, unit{" s", 1e9}, unit{"s", 1e9},
				unit{"Min", int64(time.Minute)}, unit{" hours", int64(time.Hour)}),
		},
	}
)

func TestSpellingsKeepTheirValue(t *testing.T) {
	for name, p := range parsers {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			s := p.values.Draw(t, "value")
			if got, err := p.parse(s.text); err != nil || got != s.value {
				t.Fatalf("%q: got %d, %v; want %d", s.text, got, err, s.value)
			}
		}))
	}
}

func TestListIsNeverOneValue(t *testing.T) {
	for name, p := range parsers {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			items := rapid.SliceOfN(p.values, 2, 4).Draw(t, "items")
			between := rapid.SampledFrom([]string{",", ", ", " ,", ";", "; "}).Draw(t, "separator")
			if name != "Count" && between == "," && len(items) == 2 && items[0].bare &&
				!strings.ContainsAny(items[1].text, ".,") {
				t.Skip("a decimal comma, as in 0,5%")
			}
			var texts []string
			for _, item := range items {
				texts = append(texts, item.text)
			}
			list := strings.Join(texts, between)
			if name == "Count" && regexp.MustCompile(`^[1-9](,\d{3})+$`).MatchString(list) {
				t.Skip("thousands, as in 1,500")
			}
			if got, err := p.parse(list); err == nil {
				t.Fatalf("%q was read as %d", list, got)
			}
		}))
	}
}

func TestAnyTextGivesAValueOrAnError(t *testing.T) {
	for name, p := range parsers {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			text := rapid.StringMatching(`([-+.,_ /%eskm]|\d{1,3}|ppm){0,7}`).Draw(t, "text")
			if got, err := p.parse(text); err == nil && got < 0 && name != "Count" && !strings.Contains(text, "-") {
				t.Fatalf("%q was read as %d", text, got)
			}
		}))
	}
}
