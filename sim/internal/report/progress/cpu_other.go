//go:build !unix

package progress

import "time"

// processTime is real time on other systems, as if the process always had a core.
func processTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
