package world

import "time"

// Impatient makes a run count as stuck after a second.
func Impatient(o *options) { o.patience = time.Second }
