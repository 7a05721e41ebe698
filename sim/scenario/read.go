package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"driftlock/internal/input" // Not simulated: text is parsed before a run.
	"driftlock/sim/spell"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Spelling is lenient (spelling.go), but an unknown field or one that appears twice is an error:
// a misspelt line without effect would lead to wrong conclusions.

// Load reads a scenario file of at most 8 MiB.
func Load(file string) (Scenario, error) {
	text, err := input.ReadFile(file)
	if err != nil {
		return Scenario{}, fmt.Errorf("scenario: %w", err)
	}
	return Parse(file, text)
}

// Parse reads and checks the text of a scenario file. Each line of an error begins with name.
func Parse(name string, text []byte) (Scenario, error) {
	sc, err := decode(text)
	if err == nil {
		err = sc.Check()
	}
	if err != nil {
		return Scenario{}, errors.New(name + ": " + strings.ReplaceAll(err.Error(), "\n", "\n"+name+": "))
	}
	return sc, nil
}

// decode reads a scenario without checking what it says.
func decode(file []byte) (sc Scenario, err error) {
	text, err := input.JSON(file)
	if err != nil {
		return sc, err
	}
	err = json.Unmarshal(text, &sc, lenient, json.RejectUnknownMembers(true))
	if sc.Version > Version { // then it may well have unknown fields, and Check refuses it anyway
		return sc, nil
	}
	if err != nil {
		return sc, readable(text, err)
	}
	sc.Remedies = nil
	sc.lowerKeywords()
	err = sc.fillDefaults(text)
	return sc, err
}

// readable returns an error that names the field, and says what it expects.
func readable(text []byte, err error) error {
	if bad, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		line := input.Line(text, int(bad.ByteOffset))
		return fmt.Errorf("%sline %d: %w%s", pathOf(bad.JSONPointer), line, bad.Err, syntaxHint(bad))
	}
	bad, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}
	path := pathOf(bad.JSONPointer)
	switch {
	case errors.Is(err, json.ErrUnknownName):
		known := fieldNames(bad.GoType)
		hint := fieldHint(bad.JSONPointer, known)
		return fmt.Errorf("%sno such field%s; allowed are %s", path, hint, strings.Join(known, ", "))
	case bad.Err != nil:
		return fmt.Errorf("%s%w", path, bad.Err)
	}
	want := cmp.Or(expected[bad.GoType.String()], expected[bad.GoType.Kind().String()])
	return fmt.Errorf("%sgot %.40s, want %s", path, cmp.Or(string(bad.JSONValue), bad.JSONKind.String()), want)
}

// syntaxHint returns the cure for a common mistake in JSON, or "".
func syntaxHint(bad *jsontext.SyntacticError) string {
	switch text := bad.Err.Error(); {
	case strings.Contains(text, "invalid UTF-8"):
		return ": save the file as UTF-8"
	case strings.ContainsAny(text, "“”„‘’"), strings.Contains(text, `'\''`), strings.Contains(text, `expecting '"'`):
		return `: names and text need straight double quotes, as in "ttl": "10s"`
	case strings.Contains(text, "invalid character"), errors.Is(bad.Err, jsontext.ErrNonStringName):
		return `: a scenario is JSON, with commas between values, and quotes around all but plain numbers such as 0.01`
	}
	return ""
}

// fieldHint suggests a field for an unknown one.
func fieldHint(p jsontext.Pointer, known []string) string {
	name := strings.ToLower(p.LastToken())
	if p.Parent() == "" && slices.Contains(fieldNames(reflect.TypeFor[Lock]()), name) {
		return fmt.Sprintf(" (did you mean %q?)", "lock."+name)
	}
	return spell.Hint(fmt.Sprintf("%.40s", name), known)
}

// expected says what a field of a type expects.
var expected = map[string]string{
	"clock.Duration":     `a duration in quotes, such as "10s"`,
	"clock.Rate":         `a rate in quotes, such as "200/199" or "+200ppm"`,
	"scenario.Invariant": `an invariant in quotes, such as "two-holders"`,
	"string":             "text in quotes",
	"bool":               "true or false",
	"int":                "a whole number",
	"int64":              "a whole number",
	"uint64":             "a whole number from 0 to 18446744073709551615",
	"slice":              "a list […]",
	"struct":             "an object {…}",
	"map":                "an object {…}",
}

// fieldNames returns the names that the fields of a struct have in JSON.
func fieldNames(t reflect.Type) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// pathOf converts /nodes/2/clock to "nodes[2].clock: ".
func pathOf(p jsontext.Pointer) (path string) {
	for token := range p.Tokens() {
		if len(path) > 200 {
			path += "…"
			break
		}
		if _, err := strconv.Atoi(token); err == nil {
			path += "[" + token + "]"
		} else {
			path += "." + strings.Trim(fmt.Sprintf("%.40q", token), `"`)
		}
	}
	if path == "" {
		return ""
	}
	return strings.TrimPrefix(path, ".") + ": "
}
