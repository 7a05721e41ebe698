package server

import (
	"slices"
	"strings"
)

// matching removes the names that a pattern does not match.
func matching(pattern string, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !matches(pattern, name) })
}

// matches matches a pattern of Redis. Unlike for path.Match, names are bytes, a slash is nothing special, and no
// pattern is malformed.
func matches(pattern, name string) bool {
	var afterStar, retry string // where to go on if the latest star has to take another byte
	for name != "" {
		if rest, ok := strings.CutPrefix(pattern, "*"); ok {
			pattern, afterStar, retry = rest, rest, name
		} else if rest, ok := matchByte(pattern, name[0]); ok {
			pattern, name = rest, name[1:]
		} else if retry != "" {
			retry = retry[1:]
			pattern, name = afterStar, retry
		} else {
			return false
		}
	}
	return strings.Trim(pattern, "*") == ""
}

// matchByte matches the first element of a pattern, and returns the others.
func matchByte(pattern string, b byte) (rest string, ok bool) {
	switch {
	case pattern == "":
		return "", false
	case pattern[0] == '[':
		return matchClass(pattern[1:], b)
	case pattern[0] == '\\' && len(pattern) > 1:
		return pattern[2:], pattern[1] == b
	}
	return pattern[1:], pattern[0] == b || pattern[0] == '?'
}

func matchClass(class string, b byte) (rest string, ok bool) {
	class, negated := strings.CutPrefix(class, "^")
	for class != "" && class[0] != ']' {
		low, high, length := class[0], class[0], 1
		switch {
		case class[0] == '\\' && len(class) > 1:
			low, high, length = class[1], class[1], 2
		case len(class) > 2 && class[1] == '-':
			low, high, length = min(class[0], class[2]), max(class[0], class[2]), 3
		}
		ok = ok || low <= b && b <= high
		class = class[length:]
	}
	return strings.TrimPrefix(class, "]"), ok != negated
}
