package sqltext

import (
	"fmt"
	"testing"
)

func TestPieces(t *testing.T) {
	for _, c := range []struct {
		dialect      Dialect
		script, want string
	}{
		{MySQL, "\ufeff-- a;\r\nDO 1;;\r\n# b\r\nDO ';\\';'", "2:DO 1|4:DO ';\\';'\n|"},
		{MySQL, "/*!40101 SET a=1 */;\nDELIMITER ;;\n/*!1 BEGIN a; END */;;\ndelimiter $$\nb; END$$", "1:/*!40101 SET a=1 */|3:/*!1 BEGIN a; END */|5:b; END|"},
		{MySQL, "DO 1; -- the end", "1:DO 1|"},
		{MySQL, "DO 'open", "1:DO 'open\n|"},
		{PostgreSQL, "\\restrict x\nDO $a$ ; $a$; /* /* ; */ ; */ a (b; c);", "1:\\restrict x|2:DO $a$ ; $a$|2:a (b; c)|"},
		{PostgreSQL, "COPY t (a) FROM stdin;\r\nit's;\r\n\\.\r\nb;", "1:COPY t (a) FROM stdinit's;\r\n|4:b|"},
	} {
		got := ""
		for _, p := range c.dialect.Pieces(c.script) {
			got += fmt.Sprintf("%d:%s%s|", p.Line, p.Text, p.Data)
		}
		if got != c.want {
			t.Errorf("%q gives %q, want %q", c.script, got, c.want)
		}
	}
}

func TestBlockMayWriteAnything(t *testing.T) {
	tokens := MySQL.split("BEGIN NOT ATOMIC DELETE FROM t; END")
	if NewReader(MySQL, nil).partOf(tokens[0]).IsKnown {
		t.Error("the block counts as the start of a transaction")
	}
}
