package sqltext

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// passwords match a password in each form of data source name, between two groups that stay.
var passwords = []*regexp.Regexp{
	regexp.MustCompile(`(://[^:/\s]*:).*(@)`),
	regexp.MustCompile(`(^[^:/\s]*:).*(@(?:\w+\(|/))`),
	regexp.MustCompile(`(?i)((?:password|_auth_pass)\s*=\s*)(?:'(?:[^'\\]|\\.)*'|[^\s&]+)()`),
}

// Redact hides the password of a data source name in text.
func Redact(text string) string {
	for _, p := range passwords {
		text = p.ReplaceAllString(text, "${1}xxxxx${2}")
	}
	return text
}

// RedactError returns a driver's error without a password in its text.
func RedactError(err error) error {
	if err == nil {
		return nil
	}
	// A parser quotes the place where it failed, which may be any part of the password.
	bad, isURL := errors.AsType[*url.Error](err)
	malformed := isURL && bad.Op == "parse" ||
		strings.Contains(err.Error(), "in connection info string") || // lib/pq
		strings.HasPrefix(err.Error(), "cannot parse `") && strings.Contains(err.Error(), "failed to parse as") // pgx
	if malformed {
		return &redacted{"the data source name is malformed: escape or quote special characters in its password", err}
	}
	if text := Redact(err.Error()); text != err.Error() {
		return &redacted{text, err}
	}
	return err
}

type redacted struct {
	text  string
	cause error
}

func (e *redacted) Error() string { return e.text }
func (e *redacted) Unwrap() error { return e.cause }
