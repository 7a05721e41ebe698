package topology

import "strconv"

// ServerName returns the default name of the server with an index: A to Z, and then n27, n28 and so on.
func ServerName(i int) string {
	if i <= 'Z'-'A' {
		return string(rune('A' + i))
	}
	return "n" + strconv.Itoa(i+1)
}
