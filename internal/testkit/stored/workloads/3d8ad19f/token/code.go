package token

import (
	"time"
)

// TTL is how long a token is valid.
const TTL = 30 * time.Second

// A Token has its times in Unix milliseconds.
type Token struct{ NotBefore, Expires int64 }

// Issue returns a token that is valid from now on.
func Issue() Token {
	now := time.Now()
	return Token{now.UnixMilli(), now.Add(TTL).UnixMilli()}
}

// Valid reports whether the token holds now, give or take the leeway.
func (t Token) Valid(leeway time.Duration) bool {
	now := time.Now()
	return now.Add(leeway).UnixMilli() >= t.NotBefore && now.Add(-leeway).UnixMilli() < t.Expires
}
