package callsite

import "testing"

func TestNameOfClosureSurvivesInlining(t *testing.T) {
	for symbol, want := range map[string]string{
		"example.com/lib.sender":                      "example.com/lib.sender",
		"example.com/lib.sender.func1":                "once_test.go:sender.func",
		"example.com/lib.(*Box).sender.func1.2":       "once_test.go:sender.func",
		"example.com/lib.sender[...].func1":           "once_test.go:sender.func",
		"example.com/lib.sender-range1":               "once_test.go:sender.func",
		"shop.Notify.sender.func2":                    "once_test.go:sender.func",
		"shop.Notify.func1.(*Box).sender.func3.func4": "once_test.go:sender.func",
		"shop.Notify.func1.sender.1":                  "once_test.go:sender.func",
	} {
		site := siteOf([]Frame{{symbol, "/src/once_test.go", 7}})
		if site.Function != want || !site.IsIn(want) || !site.IsIn(symbol) || site.IsIn("shop.Notify") {
			t.Errorf("%s has the place %+v, want %s", symbol, site, want)
		}
	}
}
