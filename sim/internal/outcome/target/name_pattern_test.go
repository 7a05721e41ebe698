package target

import "testing"

func TestFamily(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		alike bool
	}{
		{"job-7", "job-12", true},
		{"c1:8080/vote", "c2:8080/vote", true},
		{"order:3fa85f64-5717-4562-b3fc-2c963f66afa6", "order:aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee", true},
		{"lock:9f86d081", "lock:e3b0c442", true},
		{"session:KZXW6YTBOJXWEYLSMZXW6YTBOI", "session:MFRGGZDFMZTWQYLKNNWGYTLOOB", true},
		{"s3-export", "oauth2-refresh", false},
		{"s3-export", "s3-import", false},
		{"facade", "decade", false},
	} {
		if got := NamePattern(c.a) == NamePattern(c.b); got != c.alike {
			t.Errorf("%q and %q are %q and %q", c.a, c.b, NamePattern(c.a), NamePattern(c.b))
		}
	}
}
