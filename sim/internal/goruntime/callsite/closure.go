// Not simulated: the answer depends only on the binary.

package callsite

import (
	"path"
	"regexp"
	"strings"
)

// closureSuffix matches what the compiler appends to a function's name for a closure in it, or the body of a range loop.
var closureSuffix = regexp.MustCompile(`(\.func\d+|-range\d+|\.\d+)+$`)

// stableName returns a name of the frame's function that does not depend on inlining. The closure lib.sender.func1 becomes
// shop.Notify.sender.func2 if Notify inlines sender, which loses its package and its number. So all closures of sender are
// named "once.go:sender.func", by the file and the function that declare them.
func (f Frame) stableName() string {
	if !closureSuffix.MatchString(f.Function) {
		return f.Function
	}
	outer := strings.TrimSuffix(closureSuffix.ReplaceAllString(f.Function, ""), "[...]")
	return path.Base(f.File) + ":" + outer[strings.LastIndex(outer, ".")+1:] + ".func"
}

// IsIn reports whether the key of a fault names the place's function. Older scenario files have the compiler's name of a closure.
func (p Site) IsIn(key string) bool { return key == p.Function || key == p.symbol }
