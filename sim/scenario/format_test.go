package scenario

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/lockbug"
)

// TestFormatIsDocumented: docs/reference/scenario-format.md and docs/dev/saved-fields.md have a row for each field, and
// contain each word that a field may have.
func TestFormatIsDocumented(t *testing.T) {
	t.Parallel()
	var page string
	for _, file := range []string{"reference/scenario-format.md", "dev/saved-fields.md"} {
		text, err := os.ReadFile("../../docs/" + file)
		if err != nil {
			t.Fatal(err)
		}
		page += string(text)
	}
	fields := map[string]bool{"remedies": true}
	collect(reflect.TypeFor[Scenario](), "", fields)
	for path := range fields {
		for _, same := range []string{"network.reply.", "network.paths."} {
			path = strings.Replace(path, same, "network.request.", 1)
		}
		if !strings.Contains(page, "| `"+path+"` |") && path != "remedies" {
			t.Errorf("the page does not describe %s", path)
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z_.\\[\\]]+)` \\| .* \\| .* \\|$").FindAllStringSubmatch(page, -1) {
		if path := row[1]; strings.Contains(path, ".") && !fields[path] {
			t.Errorf("the page describes %s, which is not a field", path)
		}
	}
	known := slices.Concat(lockbug.Flaws(), slices.Collect(maps.Keys(stepFields)), fault.With(fault.OnClients|fault.OnServers))
	for _, list := range words {
		known = append(known, list...)
	}
	for _, word := range known {
		if !strings.Contains(page, "`"+word+"`") {
			t.Errorf("the page does not contain the word %q", word)
		}
	}
}

// collect adds the paths of all fields of a type, such as "clients[].steps[].do".
func collect(t reflect.Type, path string, fields map[string]bool) {
	if t == reflect.TypeFor[time.Time]() { // it is one text
		return
	}
	switch {
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Map:
		collect(t.Elem(), path, fields)
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct:
		collect(t.Elem(), path+"[]", fields)
	case t.Kind() == reflect.Struct && t != reflect.TypeFor[clock.Rate]():
		for i := range t.NumField() {
			f := t.Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Anonymous && name == "" {
				collect(f.Type, path, fields)
			} else if name != "-" {
				name = strings.TrimPrefix(path+"."+name, ".")
				fields[name] = true
				collect(f.Type, name, fields)
			}
		}
	}
}
