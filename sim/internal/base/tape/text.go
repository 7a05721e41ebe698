package tape

import (
	"crypto/sha256"
	"fmt"
	"hash/fnv"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file prints values. A generator may make what a pointer leads to, or pick a pointer that the test has: a handle, such as
// a client of Redis. What is behind a handle is live state. It is large, other goroutines write to it, and a fix changes it. So
// the printer does not follow a handle, and knows one by its being the same when the tape is decoded twice.

const (
	// longest is the length of a text for people.
	longest = 1000

	// budget is about how many bytes are printed of one value, for its hash.
	budget = 1 << 20

	// These enclose a part of a text that does not identify the value. No valid UTF-8 has them.
	openLoose, closeLoose = "\xfe", "\xff"
	elided                = openLoose + "…" + closeLoose
)

// A Text is a printed value. It has no addresses, so it is the same in each process.
type Text struct{ marked string }

// Text prints the value that the decoder has made of some words.
func (decode Decoder) Text(value any, words Tape) Text {
	return Text{decode.print(&printer{isForPeople: true}, value, words)}
}

// Brief prints a value that no generator has made, such as the result of a fake. It follows each pointer, for about as
// many bytes as a Text has. It leaves out the fields that are zero, of which the structs of an SDK have dozens.
func Brief(value any) string {
	p := &printer{isForPeople: true, isBrief: true, hasTwin: true, spent: budget - longest}
	return Text{p.text(reflect.ValueOf(value), reflect.Value{}, 0)}.String()
}

// A fingerprint tells values apart within one process, also by what a String method may hide.
type fingerprint [sha256.Size]byte

func (decode Decoder) fingerprint(value any, words Tape) fingerprint {
	p := new(printer)
	text := decode.print(p, value, words)
	if p.spent > budget { // the words stand for the rest
		text += words.String()
	}
	return sha256.Sum256([]byte(text))
}

// print decodes a second time only if the value has a pointer.
func (decode Decoder) print(p *printer, value any, words Tape) string {
	first := *p
	text := first.text(reflect.ValueOf(value), reflect.Value{}, 0)
	if !first.needsTwin {
		*p = first
		return text
	}
	twin, _, _ := decode(words) // after an error, all pointers count as made by the generator
	p.hasTwin = true
	return p.text(reflect.ValueOf(value), reflect.ValueOf(twin), 0)
}

// String returns the text for people. A long one ends in a hash of what is left out.
func (t Text) String() string {
	text := strings.ReplaceAll(strings.ReplaceAll(t.marked, openLoose, ""), closeLoose, "")
	if len(text) > longest {
		hash := fnv.New32a()
		hash.Write([]byte(text))
		text = fmt.Sprintf("%s… (%d bytes, hash %x)", text[:longest], len(text), hash.Sum32())
	}
	return strings.ToValidUTF8(text, "?")
}

var cutOff = regexp.MustCompile(`\??… \(\d+ bytes, hash [0-9a-f]+\)$`)

// Matches reports whether a file's text is of the same value. Any text matches a handle, which some saved files show with
// all that is behind it.
func (t Text) Matches(saved string) bool {
	if !strings.Contains(t.marked, openLoose) {
		return saved == t.String()
	}
	rest := cutOff.ReplaceAllString(saved, "")
	isCut := rest != saved
	for i, part := range strings.Split(t.marked, openLoose) {
		if i == 0 {
			if !strings.HasPrefix(rest, part) {
				return isCut && strings.HasPrefix(part, rest)
			}
			rest = rest[len(part):]
			continue
		}
		_, literal, _ := strings.Cut(part, closeLoose)
		var found bool
		if _, rest, found = strings.Cut(rest, literal); !found {
			return isCut
		}
	}
	return true
}

// A printer prints one value.
type printer struct {
	isForPeople        bool
	isBrief            bool
	portable           *portable // nil unless it prints for Portable
	hasTwin, needsTwin bool
	spent              int
	seen               map[pointer]int // by the order in which they were first printed
}

// A pointer has its type, because a struct shares its address with its first field.
type pointer struct {
	to      reflect.Type
	address uintptr
}

// text prints v. Twin is the same part of the second value, or invalid.
func (p *printer) text(v, twin reflect.Value, depth int) string {
	const deepest = 32
	kind := v.Kind()
	if !v.IsValid() || twin.IsValid() && twin.Type() != v.Type() {
		twin = reflect.Value{}
	}
	switch {
	case !v.IsValid(), kind == reflect.Pointer && v.IsNil():
		return "nil"
	case depth > deepest:
		return "…"
	case p.spent > budget, p.needsTwin:
		return elided
	case kind == reflect.Interface:
		return p.text(v.Elem(), part(twin, reflect.Value.Elem), depth)
	case p.portable != nil && p.portable.skips(v):
		return p.spend("?")
	case p.portable != nil && marshaled(v) != "":
		return p.spend(marshaled(v))
	case kind == reflect.Pointer && !p.hasTwin:
		p.needsTwin = true
		return elided
	case kind == reflect.Pointer && twin.IsValid() && twin.Pointer() == v.Pointer():
		return p.spend(p.handle(v))
	case p.isForPeople && isStringer(v):
		return p.spend(fromMethod(v))
	case p.isBrief && (kind == reflect.Uintptr || v.Type() == reflect.TypeFor[time.Time]()): // an unexported time has no text
		return p.spend(elided)
	case p.isForPeople && (kind == reflect.Func || kind == reflect.Chan || kind == reflect.UnsafePointer):
		return p.spend(kind.String())
	case kind == reflect.Pointer:
		return p.pointee(v, twin, depth+1)
	case kind == reflect.String:
		return p.spend(strconv.Quote(v.String()[:min(v.Len(), budget)]))
	case p.isBrief && kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return p.spend(strconv.Quote(string(v.Bytes()[:min(v.Len(), longest)])))
	case kind == reflect.Struct:
		return v.Type().Name() + "{" + strings.Join(p.fields(v, twin, depth+1), ", ") + "}"
	case kind == reflect.Map:
		return "[" + strings.Join(p.entries(v, twin, depth+1), ", ") + "]"
	case kind == reflect.Slice, kind == reflect.Array:
		return "[" + strings.Join(p.elements(v, twin, depth+1), ", ") + "]"
	}
	return p.spend(fmt.Sprint(v))
}

func (p *printer) spend(text string) string {
	p.spent += len(text) + len(", ")
	return text
}

// part returns a part of a twin, which may be invalid.
func part(twin reflect.Value, of func(reflect.Value) reflect.Value) reflect.Value {
	if !twin.IsValid() {
		return twin
	}
	return of(twin)
}

func isStringer(v reflect.Value) bool {
	return v.CanInterface() && v.Type().Implements(reflect.TypeFor[fmt.Stringer]())
}

func fromMethod(v reflect.Value) string { return strings.ToValidUTF8(fmt.Sprint(v), "?") }

// pointee prints what a pointer leads to only once, so that a graph takes no longer than a list.
func (p *printer) pointee(v, twin reflect.Value, depth int) string {
	at := pointer{v.Type(), v.Pointer()}
	if nth, isSeen := p.seen[at]; isSeen && v.Type().Elem().Size() > 0 {
		if p.isForPeople {
			return p.spend(elided)
		}
		return p.spend(fmt.Sprint("#", nth))
	}
	if p.seen == nil {
		p.seen = map[pointer]int{}
	}
	p.seen[at] = len(p.seen)
	return p.text(v.Elem(), part(twin, reflect.Value.Elem), depth)
}

// handle lets people recognise a handle: by its String method, or by its own strings and numbers.
func (p *printer) handle(v reflect.Value) string {
	const most = 200
	if !p.isForPeople {
		return fmt.Sprintf("@%x", v.Pointer())
	}
	text, to := "", v.Elem()
	switch {
	case isStringer(v):
		text = fromMethod(v)
	case to.Kind() == reflect.Struct:
		var fields []string
		for field, value := range to.Fields() {
			if plain := plainText(value); plain != "" {
				fields = append(fields, field.Name+": "+plain)
			}
		}
		if len(fields) < to.NumField() {
			fields = append(fields, "…")
		}
		text = to.Type().Name() + "{" + strings.Join(fields, ", ") + "}"
	case plainText(to) != "":
		text = plainText(to)
	default:
		text = v.Type().String()
	}
	return fmt.Sprintf("%s%.*s%s", openLoose, most, text, closeLoose)
}

// plainText prints a string, a number or a bool. It returns "" for all else.
func plainText(v reflect.Value) string {
	switch {
	case v.Kind() == reflect.String:
		return fmt.Sprintf("%.100q", v.String())
	case v.Kind() == reflect.Bool, v.CanInt(), v.CanFloat(), v.CanUint() && v.Kind() != reflect.Uintptr:
		return fromMethod(v)
	}
	return ""
}

func (p *printer) fields(v, twin reflect.Value, depth int) (texts []string) {
	for field, value := range v.Fields() {
		if omitsZero := p.isBrief || p.portable != nil; omitsZero && value.IsZero() {
			continue
		}
		same := part(twin, func(twin reflect.Value) reflect.Value { return twin.FieldByIndex(field.Index) })
		texts = append(texts, p.spend(field.Name+": ")+p.text(value, same, depth))
	}
	return texts
}

func (p *printer) elements(v, twin reflect.Value, depth int) (texts []string) {
	for i := range v.Len() {
		if p.spend(""); p.spent > budget || p.needsTwin {
			return append(texts, elided)
		}
		var same reflect.Value
		if twin.IsValid() && i < twin.Len() {
			same = twin.Index(i)
		}
		texts = append(texts, p.text(v.Index(i), same, depth))
	}
	return texts
}

// entries prints each key by itself, and the values in the order of the keys.
//
// Deterministic: so the order of the map does not decide where the budget ends, or where a pointer is first seen.
func (p *printer) entries(v, twin reflect.Value, depth int) (texts []string) {
	type entry struct {
		key         string
		value, twin reflect.Value
	}
	if p.spent+v.Len() > budget {
		p.spent += v.Len()
		return []string{elided}
	}
	var all []entry
	for key, value := range v.Seq2() {
		e := entry{value: value, twin: part(twin, func(twin reflect.Value) reflect.Value { return twin.MapIndex(key) })}
		var twinKey reflect.Value
		if e.twin.IsValid() {
			twinKey = key
		}
		ofKey := printer{isForPeople: p.isForPeople, isBrief: p.isBrief, portable: p.portable, hasTwin: p.hasTwin, spent: budget - longest}
		e.key = ofKey.text(key, twinKey, depth) + ": "
		p.needsTwin = p.needsTwin || ofKey.needsTwin
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	for _, e := range all {
		texts = append(texts, p.spend(e.key)+p.text(e.value, e.twin, depth))
	}
	slices.Sort(texts)
	return texts
}
