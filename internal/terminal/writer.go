package terminal

import (
	"bytes"
	"io"
)

// A Writer applies Text to all that it writes. It holds back a line until that is complete, because a character or a command
// may be split between two writes.
type Writer struct {
	to      io.Writer
	pending []byte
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
	return err
}

// Raw returns what a Writer writes to, and any other writer as it is. It is for output that needs control characters.
func Raw(w io.Writer) io.Writer {
	if safe, ok := w.(*Writer); ok {
		return safe.to
	}
	return w
}
