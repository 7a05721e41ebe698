package tests

// These tests wrote the records in testdata/files/9284850c/records, in two shards each, with DRIFTLOCK_STRICT=1.

import "testing"

func TestRecordPassed(t *testing.T) { TestStrictNumberedJobs(t) }

func TestRecordPassedWithInputs(t *testing.T) { TestStrictActions(t) }

func TestRecordFailed(t *testing.T) { TestBuggyInput(t) }

func TestRecordGated(t *testing.T) { TestGatedNoEvidence(t) }
