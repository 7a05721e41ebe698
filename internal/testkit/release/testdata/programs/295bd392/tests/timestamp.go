package tests

import "time"

func timestamp() int64 { return time.Now().UnixNano() }
