package rapidx

import (
	"testing"

	"driftlock/internal/testkit/child"
)

func TestRapidFieldsAreKnown(t *testing.T) {
	if err := checkRapidFields(t); err != nil {
		t.Errorf("%v: adapt private_fields.go", err)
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
				RequireRapidFields(t)
			}, `supports pgregory.net/rapid v1.3.x.* field "renamed"`, "!panic")
		})
	}
}
