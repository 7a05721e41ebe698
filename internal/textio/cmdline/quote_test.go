package cmdline

import (
	"os/exec"
	"strings"
	"testing"
)

func TestPlainWordsStayPlain(t *testing.T) {
	const line = "replay run drift:7 --set lock.factor=1% ./a/b.json"
	if got := Join(strings.Fields(line)...); got != line {
		t.Errorf("got %s, want %s", got, line)
	}
}

func TestShellReadsTheSameWords(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh")
	}
	words := []string{"", "my run;echo x.json", "customer's", "$(echo x)", "`echo x`", "~", "*", "=ls", "µs", "\xff"}
	for c := rune(1); c < 128; c++ {
		words = append(words, string(c), "a"+string(c)+"b")
	}
	sh := exec.Command("sh", "-c", `printf '%s\0' `+Join(words...))
	sh.Dir = t.TempDir()
	got, err := sh.Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(got) != want {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
