package wire

import "testing"

func TestDeadlockNamesNoTransactionID(t *testing.T) {
	failure := func(code, id, virtual string) Message {
		detail := "Process 7 waits for ShareLock on transaction " + id + "; blocked by process 8.\n" +
			"Process 8 waits for ShareLock on virtual transaction " + virtual + "; blocked by process 7."
		return New(Error, "SERROR\x00C"+code+"\x00D"+detail+"\x00\x00")
	}
	got, want := failure("40P01", "1002", "3/45").WithoutTransactionIDs(), failure("40P01", "0", "0")
	if string(got) != string(want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, other := range []Message{failure("P0001", "1002", "3/45"), failure("40P01\x00Rexec_stmt_raise", "1002", "3/45")} {
		if got := other.WithoutTransactionIDs(); string(got) != string(other) {
			t.Errorf("%q has become %q", other, got)
		}
	}
}
