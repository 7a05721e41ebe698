package main

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfBug(t *testing.T) {
	example.Run(t, TestBug).Fails(`the report of \S+ was sent twice`, `Cause: the clock of c\d went back`)
}
