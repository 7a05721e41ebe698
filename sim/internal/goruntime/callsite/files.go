// Not simulated: the answer depends only on the binary.

package callsite

import (
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// shortName returns the name of a file, with as many folders as tell it from the others. Delve takes such a suffix.
func shortName(file string, all []string) string {
	folder, name := path.Split(file)
	isNamesake := func(other string) bool { return other != file && strings.HasSuffix(other, "/"+name) }
	for folder != "" && slices.ContainsFunc(all, isNamesake) {
		folder, _ = path.Split(strings.TrimSuffix(folder, "/"))
		name = file[len(folder):]
	}
	return name
}

// usersFiles returns the user's files that have code in the binary. The runtime has no list of functions, so this walks the
// text segment. It may run on a machine, where a map would draw from that machine's random numbers, so it makes none.
var usersFiles = sync.OnceValue(func() (files []string) {
	const block = 2048
	start := reflect.ValueOf(Here).Pointer()
	for runtime.FuncForPC(start) != nil {
		start -= block
	}
	for first := (Frame{}); ; start += block {
		last := functionAt(start + block)
		isForeign := first.pkg() == last.pkg() && !first.isUsers() && !last.isUsers() // the linker keeps a package together
		if !isForeign {
			files = withUsersFiles(files, start, start+block, first, last)
		}
		if last == (Frame{}) {
			return files
		}
		first = last
	}
})

// withUsersFiles adds the user's files that have code between two addresses, at which are the functions first and last.
// It bisects, because most functions span many addresses.
func withUsersFiles(files []string, from, to uintptr, first, last Frame) []string {
	const alignment = 16
	if first != last && to-from > alignment {
		middle := from + (to-from)/2
		between := functionAt(middle)
		files = withUsersFiles(files, from, middle, first, between)
		return withUsersFiles(files, middle, to, between, last)
	}
	if first.isUsers() && !slices.Contains(files, first.File) {
		files = append(files, first.File)
	}
	return files
}

// functionAt returns the beginning of the function with an address, or the zero Frame.
func functionAt(pc uintptr) Frame {
	inner := runtime.FuncForPC(pc)
	if inner == nil {
		return Frame{}
	}
	f := runtime.FuncForPC(inner.Entry()) // the first may have been inlined
	file, line := f.FileLine(f.Entry())
	return Frame{f.Name(), file, line}
}
