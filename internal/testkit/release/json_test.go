package release

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// members returns the members of a JSON object.
func members(t *testing.T, object string) (byKey map[string]jsontext.Value) {
	t.Helper()
	check(t, json.Unmarshal([]byte(object), &byKey))
	return byKey
}

// leaves returns every string, number and boolean of a JSON document by its path.
func leaves(t *testing.T, document string) map[jsontext.Pointer]string {
	t.Helper()
	values := map[jsontext.Pointer]string{}
	decoder := jsontext.NewDecoder(strings.NewReader(document))
	for {
		token, err := decoder.ReadToken()
		if errors.Is(err, io.EOF) {
			return values
		}
		check(t, err)
		parent, tokensRead := decoder.StackIndex(decoder.StackDepth())
		isKey := parent == '{' && tokensRead%2 == 1
		isBracket := strings.ContainsRune("{}[]", rune(token.Kind()))
		if !isKey && !isBracket {
			values[decoder.StackPointer()] = token.Kind().String() + " " + token.String()
		}
	}
}
