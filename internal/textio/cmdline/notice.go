package cmdline

// NoticeHead ends the first line of what a test that passes wants the user to see. "replay test" shows that line, and the
// paragraphs after it, although go test drops the output of a package that passes.
const NoticeHead = "passed, but"
