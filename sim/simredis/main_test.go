package simredis_test

import (
	"testing"

	"driftlock/internal/testkit"
)

func TestMain(m *testing.M) {
	testkit.FewerCases(20)
	m.Run()
}
