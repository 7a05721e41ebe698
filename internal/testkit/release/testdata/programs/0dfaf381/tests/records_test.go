package tests

// These tests wrote the records in testdata/files/0dfaf381/records, in two shards each, with DRIFTLOCK_STRICT=all.

import "testing"

func TestRecordPassed(t *testing.T) { TestStrictLease(t) }

func TestRecordPassedWithModel(t *testing.T) { TestStrictModel(t) }

func TestRecordAllowed(t *testing.T) { TestStrictAllowedWarning(t) }

func TestRecordFailed(t *testing.T) { TestBuggyStuckAction(t) }

func TestRecordGated(t *testing.T) { TestGatedIdleAction(t) }
