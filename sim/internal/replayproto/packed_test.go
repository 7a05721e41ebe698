package replayproto_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"driftlock/internal/textio/textfile"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/replayproto"
	"driftlock/sim/scenario"
)

func TestUnpackRestoresTheFile(t *testing.T) {
	for seed := range uint64(50) {
		want := space.Generate(space.Faulty(), seed)
		got, err := replayproto.Unpack(replayproto.Pack(want))
		if err != nil || !bytes.Equal(got.AppendJSON(nil), want.AppendJSON(nil)) {
			t.Fatalf("seed %d: got %#v, %v", seed, got, err)
		}
	}
}

func TestUnpackRefusesAPart(t *testing.T) {
	word := replayproto.Pack(scenario.Plain(2, 3))
	for n := range len(word) {
		if _, err := replayproto.Unpack(word[:n]); err == nil {
			t.Fatalf("the first %d of %d characters are accepted", n, len(word))
		}
	}
}

func TestUnpackHasTheLimitOfAFile(t *testing.T) {
	sc := scenario.Plain(2, 3)
	sc.About = strings.Repeat("a", textfile.MaxSize)
	if _, err := replayproto.Unpack(replayproto.Pack(sc)); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}

func TestPackedScenarioChoosesNoTest(t *testing.T) {
	sc := scenario.Plain(2, 3)
	sc.Name = "testdata/driftlock/TestShip.json"
	if word := replayproto.Pack(sc); strings.ContainsAny(word, "/.") || replayproto.Locate(word) != (replayproto.Place{}) {
		t.Errorf("%s has a place", word)
	}
}
