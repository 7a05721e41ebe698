package terminal

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"syscall"
)

// A Writer applies Text to all that it writes. It holds back a line until that is complete, because a character or a command
// may be split between two writes.
//
// It drops text without an error once the reader of its pipe has gone, so that a command still gets to its exit status.
type Writer struct {
	to       io.Writer
	pending  []byte
	isUnread bool
	err      error
}

// NewWriter returns a Writer. Call Flush at the end.
func NewWriter(to io.Writer) *Writer { return &Writer{to: to} }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	end := bytes.LastIndexByte(p, '\n') + 1
	if end > 0 {
		w.pending = append(w.pending, p[:end]...)
		if err := w.Flush(); err != nil {
			return 0, err
		}
	}
	w.pending = append(w.pending, p[end:]...)
	return len(p), nil
}

// Flush writes a last line that has no line break.
func (w *Writer) Flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	_, err := io.WriteString(w.to, Text(string(w.pending)))
	w.pending = w.pending[:0]
	if errors.Is(err, syscall.EPIPE) {
		w.isUnread = true
		return nil
	}
	w.err = cmp.Or(w.err, err)
	return err
}

// Err returns the first error of a write, which its caller may have ignored.
func (w *Writer) Err() error { return w.err }

// IsUnread reports whether w is a Writer whose pipe has lost its reader.
func IsUnread(w io.Writer) bool {
	safe, ok := w.(*Writer)
	return ok && safe.isUnread
}

// Raw returns what a Writer writes to, and any other writer as it is. It is for output that needs control characters.
func Raw(w io.Writer) io.Writer {
	if safe, ok := w.(*Writer); ok {
		return safe.to
	}
	return w
}
