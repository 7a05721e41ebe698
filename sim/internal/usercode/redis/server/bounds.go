package server

import (
	"math"
	"slices"
	"strings"

	"driftlock/sim/internal/usercode/redis/resp"
)

// byScore corrects a command whose key is followed by a range of scores. miniredis accepts NaN, and includes an
// infinite bound even after "(", unless it is spelled out.
func byScore(do handler) handler {
	return func(s *session, args []string) resp.Value {
		args = slices.Clone(args)
		for i := 2; i <= 3; i++ {
			switch bound := strings.ToLower(strings.TrimPrefix(args[i], "(")); {
			case math.IsNaN(float(bound)):
				return resp.Errorf("min or max is not a float")
			case bound == "-inf", bound == "+inf":
				args[i] += "inity"
			}
		}
		return do(s, args)
	}
}

// maxPicks is how many members a negative count may ask for. They may repeat, so the key's size is no limit.
const maxPicks = 1_000_000

// picking corrects a command whose key is followed by a count of random members, for which miniredis has no limit.
func picking(do handler) handler {
	return func(s *session, args []string) resp.Value {
		if len(args) < 3 || !isInteger(args[2]) {
			return do(s, args)
		}
		switch count, inPairs := integer(args[2]), len(args) > 3; {
		case count == math.MinInt64:
			return resp.Errorf("value is out of range, value must between %d and %d",
				-int64(math.MaxInt64), int64(math.MaxInt64))
		case inPairs && max(count, -count) > math.MaxInt64/2:
			return resp.Errorf("value is out of range")
		case count < -maxPicks && s.entry(args[1]).Exists():
			return s.unsimulated(manyPicks)
		}
		return do(s, args)
	}
}
