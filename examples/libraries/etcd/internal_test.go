package etcd

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfWorkOutlastsLease(t *testing.T) {
	example.Run(t, TestWorkOutlastsLease).Fails(`two-holders in .*Line: etcd_test.go:\d+`)
}
