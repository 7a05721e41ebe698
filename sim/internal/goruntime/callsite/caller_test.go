package callsite

import "testing"

func TestCallerIsTheSameInEachClone(t *testing.T) {
	at := func(file string, line int) Caller { return CallerOf([]Frame{{"example.com/shop.Pay", file, line}}) }
	first := at("/home/a/shop/pay.go", 7)
	if other := at("C:/b/pay.go", 7); other != first {
		t.Errorf("one call has the callers %v and %v in two folders", first, other)
	}
	if at("/home/a/shop/pay.go", 8) == first {
		t.Error("two lines have the same caller")
	}
}
