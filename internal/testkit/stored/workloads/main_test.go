// Package workloads links the buggy tests that have saved failures into one binary, so that there is only one to build.
// WORKLOAD names the folder whose tests it has. They keep their names and that of their package, because a saved failure
// has those.
package workloads

import (
	"os"
	"regexp"
	"testing"

	tests0dfaf381 "driftlock/stored/workloads/0dfaf381/tests"
	linearizable295bd392 "driftlock/stored/workloads/295bd392/linearizable"
	tests295bd392 "driftlock/stored/workloads/295bd392/tests"
	tests3a263ddb "driftlock/stored/workloads/3a263ddb/tests"
	deposits3d8ad19f "driftlock/stored/workloads/3d8ad19f/deposits"
	election3d8ad19f "driftlock/stored/workloads/3d8ad19f/election"
	reporter3d8ad19f "driftlock/stored/workloads/3d8ad19f/reporter"
	schedule3d8ad19f "driftlock/stored/workloads/3d8ad19f/schedule"
	tests3d8ad19f "driftlock/stored/workloads/3d8ad19f/tests"
	token3d8ad19f "driftlock/stored/workloads/3d8ad19f/token"
	tests46022766 "driftlock/stored/workloads/46022766/tests"
	tests59fd829a "driftlock/stored/workloads/59fd829a/tests"
	tests69189102 "driftlock/stored/workloads/69189102/tests"
	tests6b4fa8af "driftlock/stored/workloads/6b4fa8af/tests"
	tests6ebe3d35 "driftlock/stored/workloads/6ebe3d35/tests"
	lease9284850c "driftlock/stored/workloads/9284850c/lease"
	seats9284850c "driftlock/stored/workloads/9284850c/seats"
	tests9284850c "driftlock/stored/workloads/9284850c/tests"
	imported9def6e02 "driftlock/stored/workloads/9def6e02/imported"
	tests9def6e02 "driftlock/stored/workloads/9def6e02/tests"
	testsA6df39f3 "driftlock/stored/workloads/a6df39f3/tests"
	testsB92afa47 "driftlock/stored/workloads/b92afa47/tests"
	testsC20d61c "driftlock/stored/workloads/c20d61c/tests"
	testsCd67039c "driftlock/stored/workloads/cd67039c/tests"
	testsCdc40b55 "driftlock/stored/workloads/cdc40b55/tests"
	testsDc5ed723 "driftlock/stored/workloads/dc5ed723/tests"
	testsE6fc82c "driftlock/stored/workloads/e6fc82c/tests"
	testsE9bceb38 "driftlock/stored/workloads/e9bceb38/tests"
)

var testsByFolder = map[string][]testing.InternalTest{
	"0dfaf381/tests":        tests0dfaf381.Tests,
	"295bd392/linearizable": linearizable295bd392.Tests,
	"295bd392/tests":        tests295bd392.Tests,
	"3a263ddb/tests":        tests3a263ddb.Tests,
	"3d8ad19f/deposits":     deposits3d8ad19f.Tests,
	"3d8ad19f/election":     election3d8ad19f.Tests,
	"3d8ad19f/reporter":     reporter3d8ad19f.Tests,
	"3d8ad19f/schedule":     schedule3d8ad19f.Tests,
	"3d8ad19f/tests":        tests3d8ad19f.Tests,
	"3d8ad19f/token":        token3d8ad19f.Tests,
	"46022766/tests":        tests46022766.Tests,
	"59fd829a/tests":        tests59fd829a.Tests,
	"69189102/tests":        tests69189102.Tests,
	"6b4fa8af/tests":        tests6b4fa8af.Tests,
	"6ebe3d35/tests":        tests6ebe3d35.Tests,
	"9284850c/lease":        lease9284850c.Tests,
	"9284850c/seats":        seats9284850c.Tests,
	"9284850c/tests":        tests9284850c.Tests,
	"9def6e02/imported":     imported9def6e02.Tests,
	"9def6e02/tests":        tests9def6e02.Tests,
	"a6df39f3/tests":        testsA6df39f3.Tests,
	"b92afa47/tests":        testsB92afa47.Tests,
	"c20d61c/tests":         testsC20d61c.Tests,
	"cd67039c/tests":        testsCd67039c.Tests,
	"cdc40b55/tests":        testsCdc40b55.Tests,
	"dc5ed723/tests":        testsDc5ed723.Tests,
	"e6fc82c/tests":         testsE6fc82c.Tests,
	"e9bceb38/tests":        testsE9bceb38.Tests,
}

func TestMain(*testing.M) {
	testing.Main(regexp.MatchString, testsByFolder[os.Getenv("WORKLOAD")], nil, nil)
}
