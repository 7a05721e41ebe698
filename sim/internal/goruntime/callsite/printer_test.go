package callsite

import (
	"fmt"
	"reflect"
	"testing"
)

func TestPrinterOfTestLogIsKnown(t *testing.T) {
	field, _ := reflect.TypeFor[testing.T]().FieldByName("chatty")
	if fmt.Sprint(field.Type) != "*testing.chattyPrinter" {
		t.Errorf("package testing now prints its log with a %v: adapt printerOf", field.Type)
	}
}
