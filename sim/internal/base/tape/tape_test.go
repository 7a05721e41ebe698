package tape

import (
	"context"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/internal/base/prng"

	"pgregory.net/rapid"
)

func randomWords(key uint64, n int) (t Tape) {
	random := prng.NewStream(key)
	for range n {
		t = append(t, random.Next())
	}
	return t
}

func TestTapeReadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var words Tape
		for range rapid.IntRange(0, 5).Draw(t, "parts") {
			word, n := rapid.Uint64().Draw(t, "word"), rapid.IntRange(1, 40).Draw(t, "n")
			parts := []Tape{slices.Repeat(Tape{word}, n), randomWords(word, n)}
			words = append(words, rapid.SampledFrom(parts).Draw(t, "part")...)
		}
		if back, err := Parse(words.String()); err != nil || !slices.Equal(back, words) {
			t.Fatalf("%s reads back as %v, %v", words, back, err)
		}
	})
}

// The texts are stored data, so this also pins the stream behind them.
func TestLargeTapeIsShort(t *testing.T) {
	words := slices.Concat(randomWords(7, 200_000), make(Tape, 1000), Tape{0xab})
	if got, want := words.String(), "7~200000 0*1000 ab"; got != want {
		t.Errorf("the tape is %.100s, want %s", got, want)
	}
	if first, _ := Parse("0~1"); first[0] != 0xe220a8397b1dcdaf {
		t.Errorf("the stream of the key 0 begins with %v", first)
	}
	for _, bad := range []string{"1*0", "1~", "*3", "1*-1", "1*99999999999", strings.Repeat("1~9999999 ", 2)} {
		if Check(bad) == nil {
			t.Errorf("%q passes for a tape", bad)
		}
	}
}

type store struct {
	name string
	puts int
	pool *[]string
}

type peer struct {
	ID    int
	Peers []*peer
}

func mesh(n int) (all []*peer) {
	for i := range n {
		all = append(all, &peer{ID: i})
	}
	for _, p := range all {
		p.Peers = all
	}
	return all
}

func textOf(generate func() any) Text {
	return Decoder(func(Tape) (any, int, error) { return generate(), 0, nil }).Text(generate(), nil)
}

func TestHandleIsNotIdentifiedByItsState(t *testing.T) {
	handle := &store{"orders", 1, &[]string{"secret"}}
	type request struct {
		To    *store
		Count *int
	}
	text := textOf(func() any { return request{handle, new(3)} })
	if got, want := text.String(), `request{To: store{name: "orders", puts: 1, …}, Count: 3}`; got != want {
		t.Errorf("the text is %s, want %s", got, want)
	}
	for saved, want := range map[string]bool{
		`request{To: store{name: "orders", puts: 7, …}, Count: 3}`:                    true,
		`request{To: store{name: "orders", puts: 1, pool: ["a"]}, Count: 3}`:          true, // as 9284850c has printed it
		`request{To: store{name: "orders", puts: 1, pool… (2600000 bytes, hash 1f2e)`: true,
		`request{To: store{name: "orders", puts: 1, …}, Count: 4}`:                    false,
		`order{To: store{name: "orders", puts: 1, pool… (2600000 bytes, hash 1f2e)`:   false,
	} {
		if text.Matches(saved) != want {
			t.Errorf("does it match %s: %v", saved, !want)
		}
	}
}

func TestPrintingHasABudget(t *testing.T) {
	testkit.Thorough(t)
	var wide any = "leaf"
	for range 30 {
		wide = []any{wide, wide, wide}
	}
	for name, generate := range map[string]func() any{
		"a new graph":   func() any { return mesh(40)[3] },
		"shared slices": func() any { return wide },
		"empty values":  func() any { return make([]struct{}, 1<<30) },
		"a map":         func() any { return map[int]*peer{1: mesh(3)[0], 2: nil, 3: mesh(2)[1]} },
	} {
		text := textOf(generate)
		if len(text.marked) > 8*budget || !text.Matches(textOf(generate).String()) || text != textOf(generate) {
			t.Errorf("%s: the text has %d bytes, or differs from the next: %v", name, len(text.marked), text)
		}
	}
}

func TestShrinkingTellsHandlesApart(t *testing.T) {
	alike := []*store{{}, {}, {}}
	decode := Decoder(func(t Tape) (any, int, error) { return alike[t[0]%3], 1, nil })
	var tried Tape
	decode.Shrink(t.Context(), Tape{2}, func(t Tape) bool {
		tried = append(tried, t[0])
		return t[0] > 0
	})
	if !slices.Equal(tried, Tape{0, 1}) {
		t.Errorf("it has tried %v, want 0 and 1", tried)
	}
}

// Without the checks of its time, the shrinker would copy 8 MB a million times.
func TestShrinkingEndsAtItsTime(t *testing.T) {
	const n = 1 << 20
	ctx, cancel := context.WithCancel(t.Context())
	decode := Decoder(func(t Tape) (any, int, error) { return t[0], n, nil })
	allocations := testing.AllocsPerRun(1, func() {
		decode.Shrink(ctx, randomWords(1, n), func(Tape) bool { cancel(); return false })
	})
	if allocations > 1000 {
		t.Errorf("it has made %v allocations", allocations)
	}
}
