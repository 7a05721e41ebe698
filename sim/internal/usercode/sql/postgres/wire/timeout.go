package wire

import "strings"

// This file lets a statement time out. The server gets a request for something that does not exist in its place. So it
// is the server that aborts the transaction, and skips the rest of the batch. Only the error is replaced.

// missing is the name of no portal, and of no prepared statement.
const missing = "driftlock_statement_timeout"

// Doomed returns a Query or an Execute that fails, to take the place of one.
func (m Message) Doomed() Message {
	if m.Kind() == Query {
		return NewQuery("EXECUTE " + missing)
	}
	const allRows = "\x00\x00\x00\x00"
	return New(Execute, missing+"\x00"+allRows)
}

// IsOfDoomed reports whether an Error is the answer to such a message. In a transaction that has failed before, the server
// says that instead, as it would to the original.
func (m Message) IsOfDoomed() bool { return strings.Contains(m.Err().Text, missing) }

// StatementTimeout returns the error of a statement that has run for longer than statement_timeout.
func StatementTimeout() Message {
	return New(Error, "SERROR\x00VERROR\x00C57014\x00Mcanceling statement due to statement timeout\x00\x00")
}
