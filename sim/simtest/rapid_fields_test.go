package simtest

import (
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

func TestRapidFieldsAreKnown(t *testing.T) {
	if err := checkRapidFields(t); err != nil {
		t.Errorf("%v: adapt rapid_fields.go", err)
	}
}

func TestMissingFieldOfRapidIsRefused(t *testing.T) {
	fields := map[string]*rapidField{
		"stream": &streamField, "failure": &failureField, "unread": &unreadField, "recorded": &recordedField, "count": &countField,
		"log": &logField, "records": &recordsField, "groups": &groupsField, "test": &testField, "logs": &logsField,
	}
	for name, field := range fields {
		t.Run(name, func(t *testing.T) {
			child.Fails(t, func() {
				field.path[len(field.path)-1] = "renamed"
				Property(t, func(rt *rapid.T) { Run(t, rt, scenario.Plain(2, 1), nil) })
			}, `supports pgregory.net/rapid v1.3.x.* field "renamed"`, "!panic")
		})
	}
}
