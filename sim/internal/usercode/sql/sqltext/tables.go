package sqltext

import (
	"slices"
	"strings"

	"driftlock/sim/internal/history/callinfo"
)

// This file finds the tables of a statement. In doubt it names too many, or says that they are not known.

type set map[string]bool

func setOf(words string) set {
	s := set{}
	for _, word := range strings.Fields(words) {
		s[word] = true
	}
	return s
}

var (
	// namingVerbs begin the statements that touch only the tables that they name. In MySQL, DO is one too.
	namingVerbs = setOf(`select with values table insert replace update delete merge truncate copy
		begin start commit end rollback abort savepoint release set reset show use deallocate discard`)
	changingVerbs = setOf("insert replace update delete merge")
	endingVerbs   = setOf("commit end rollback abort")

	// endsTables are the words after which a comma no longer separates tables.
	endsTables = setOf(`select where set group order having limit offset fetch window for
		union intersect except returning values into`)

	// These words may stand between a keyword and its table. Any other word there is the table, even one such as "offset".
	beforeMySQLTable    = setOf("lateral into table ignore low_priority high_priority delayed")
	beforePostgresTable = setOf("lateral into table only")

	// beginsQuery are the words that may follow an opening parenthesis in the place of a table.
	beginsQuery = setOf("select values table with insert update delete merge")

	sessionLocks = setOf("get_lock pg_advisory_lock pg_advisory_lock_shared pg_try_advisory_lock pg_try_advisory_lock_shared")
	otherLocks   = setOf(`release_lock release_all_locks pg_advisory_unlock pg_advisory_unlock_shared pg_advisory_unlock_all
		pg_advisory_xact_lock pg_advisory_xact_lock_shared pg_try_advisory_xact_lock pg_try_advisory_xact_lock_shared`)
	lockReaders = setOf("is_free_lock is_used_lock")

	// opaqueBuiltins are the servers' own functions that touch what is no table.
	opaqueBuiltins = setOf(`nextval setval pg_notify pg_cancel_backend pg_terminate_backend
		lo_get lo_put lo_open lo_creat lo_create lo_from_bytea lo_unlink loread lowrite`)
)

// A role is what a statement does to a table.
type role struct{ reads, writes bool }

var (
	source  = role{reads: true}
	target  = role{writes: true}
	changed = role{reads: true, writes: true}
)

// A scope is a statement, or what stands in a pair of parentheses.
type scope struct {
	verb     string // of its query, or "" if it has none, as in EXTRACT(year FROM at)
	next     role   // of the name that comes next, if that is a table
	list     role   // of the name after a comma or JOIN
	defining string // the common table expression whose query is in the next parentheses
	inWith   bool   // its common table expressions have not ended
}

// A scan goes through the tokens of one statement.
type scan struct {
	*Reader
	tokens []token
	at     int
	scopes []*scope

	common        []string // the names of common table expressions
	reads, writes []string
	locksRows     bool
	part          Part
}

func (r *Reader) partOf(tokens []token) Part {
	s := &scan{Reader: r, tokens: tokens, scopes: []*scope{{}}}
	if first := slices.IndexFunc(tokens, func(t token) bool { return t.word() != "(" }); first >= 0 {
		s.part.Verb = tokens[first].word()
	}
	verb := s.part.Verb
	s.part.IsKnown = namingVerbs[verb] || verb == "do" && r.dialect.isMySQL
	if isBlock := verb == "begin" && s.word(1) == "not"; isBlock && r.dialect.isMySQL { // BEGIN NOT ATOMIC may do anything
		return Part{Verb: verb}
	}
	s.part.EndsTransaction = endingVerbs[verb] || r.dialect.isMySQL && (verb == "begin" || verb == "start")
	if !s.part.IsKnown || verb == "show" {
		return s.part
	}
	for ; s.at < len(tokens); s.at++ {
		s.step(s.scopes[len(s.scopes)-1])
	}
	if s.locksRows {
		s.writes = append(s.writes, s.reads...)
	}
	isOpaque := func(names []string, how Opacity) bool {
		return slices.ContainsFunc(names, func(name string) bool { return r.opaque[use{name, how}] })
	}
	hidesReads := isOpaque(s.reads, WhenRead) || isOpaque(s.writes, WhenRead)
	hidesWrites := !s.locksOnly() && isOpaque(s.writes, WhenWritten)
	if hidesReads || hidesWrites {
		s.part.IsKnown = false
	}
	s.part.Reads, s.part.Writes = callinfo.TablesOf(s.reads...), callinfo.TablesOf(s.writes...)
	return s.part
}

// locksOnly reports whether the statement changes no row, so that it fires no trigger.
func (s *scan) locksOnly() bool { return s.part.Verb == "select" }

// word returns that of a token near the current one, or "".
func (s *scan) word(offset int) string {
	if i := s.at + offset; i >= 0 && i < len(s.tokens) {
		return s.tokens[i].word()
	}
	return ""
}

// step reads the current token, in the innermost scope.
func (s *scan) step(in *scope) {
	t, word := s.tokens[s.at], s.word(0)
	switch {
	case word == "(":
		s.scopes = append(s.scopes, &scope{next: in.next, list: in.next}) // as in FROM (a JOIN b)
		in.next = role{}
	case word == ")" && len(s.scopes) > 1:
		s.scopes = s.scopes[:len(s.scopes)-1]
		if outer := s.scopes[len(s.scopes)-1]; outer.defining != "" && in.verb != "" {
			s.common, outer.defining = append(s.common, outer.defining), ""
		}
	case word == ",":
		in.next = in.list
	case !t.isName:
		in.next = role{}
	case in.next != role{} && s.precedesTable(word): // as ONLY does, so the table is still to come
	case s.word(1) == ".": // a schema, or the table of a column
		s.at++
	case s.mayBeKeyword(in, word) && s.keyword(in, word): // which has noted what it means
	case in.inWith && (s.word(-1) == "with" || s.word(-1) == "recursive" || s.word(-1) == ","):
		in.defining = t.text
	case s.word(1) == "(" && !in.next.writes:
		s.call(t.text)
		in.next = role{}
	default:
		s.table(t.text, in.next)
		in.next = role{}
	}
}

// mayBeKeyword reports whether a word stands where a keyword can. After a dot or in the place of a table, even "offset"
// is a name.
func (s *scan) mayBeKeyword(in *scope, word string) bool {
	if s.word(-1) == "." {
		return false
	}
	beginsSubquery := s.word(-1) == "(" && beginsQuery[word]
	return in.next == role{} || beginsSubquery
}

func (s *scan) precedesTable(word string) bool {
	if s.dialect.isMySQL {
		return beforeMySQLTable[word]
	}
	return beforePostgresTable[word]
}

// keyword notes what a word says about the names after it, and reports whether it is a keyword.
func (s *scan) keyword(in *scope, word string) bool {
	before, after := s.word(-1), s.word(1)
	begins := in.verb == "" && (s.at == 0 || before == "(" || before == ")")
	isComparison := before == "distinct" && (s.word(-2) == "is" || s.word(-2) == "not") // IS [NOT] DISTINCT FROM
	followsFor := before == "for" || before == "key" && s.word(-2) == "no"              // FOR UPDATE, or FOR NO KEY UPDATE
	expect := func(next, list role) { in.next, in.list = next, list }
	begin := func(next, list role) { in.verb, in.inWith, in.next, in.list = word, false, next, list }
	switch {
	case word == "with" && (begins || after == "recursive"):
		in.inWith = true
		expect(role{}, role{})
	case word == "recursive" && before == "with" && s.at+1 < len(s.tokens):
		s.common = append(s.common, s.tokens[s.at+1].text)
	case word == "select", word == "values" && begins:
		begin(role{}, role{})
	case word == "table":
		begin(source, role{})
	case begins && (word == "insert" || word == "replace") && after != "(": // with "(", it is the string function
		begin(target, role{})
	case begins && (word == "update" || word == "merge"):
		begin(changed, changed)
	case begins && word == "delete":
		begin(role{}, role{})
	case s.at == 0 && (word == "truncate" || word == "copy"):
		begin(changed, changed)
	case s.at == 0 && word == "discard":
		s.writes = append(s.writes, callinfo.Locks)
	case word == "from" && in.verb == "delete":
		expect(changed, changed)
	case word == "from" && in.verb != "" && in.verb != "copy" && !isComparison:
		expect(source, source)
	case word == "using" && (in.verb == "merge" || in.verb == "delete" && after != "("): // JOIN t USING (id) names columns
		expect(source, source)
	case (word == "join" || word == "straight_join") && in.list != role{} && before != "for": // FOR JOIN is part of a hint
		in.next = in.list
	case word == "update" && followsFor:
		s.locksRows = true
	case word == "for" && (before == "index" || before == "key"): // a hint, as in USE INDEX FOR JOIN
	case endsTables[word] || word == "update":
		expect(role{}, role{})
		s.part.IsKnown = s.part.IsKnown && !s.hidesObject(word)
	default:
		return false
	}
	return true
}

// hidesObject reports whether a keyword begins a form that touches more than its tables.
func (s *scan) hidesObject(word string) bool {
	createsTable := word == "into" && !s.dialect.isMySQL
	usesSequence := word == "for" && s.word(-1) == "value"
	wrapsStatement := word == "set" && s.at == 0 && s.word(1) == "statement"
	isGlobal := func(t token) bool { return t.word() == "global" || strings.HasPrefix(t.word(), "persist") }
	changesAccount := s.word(1) == "password" || s.word(1) == "default" // as in SET DEFAULT ROLE
	changesServer := word == "set" && s.at == 0 && (changesAccount || slices.ContainsFunc(s.tokens, isGlobal))
	return changesServer || createsTable || usesSequence || wrapsStatement
}

func (s *scan) table(name string, r role) {
	if name == "pg_locks" {
		name = callinfo.Locks
	}
	if r.reads && (r.writes || name != "dual" && !slices.Contains(s.common, name)) {
		s.reads = append(s.reads, name)
	}
	if r.writes {
		s.writes = append(s.writes, name)
	}
}

func (s *scan) call(function string) {
	switch {
	case sessionLocks[function] || otherLocks[function]:
		s.writes = append(s.writes, callinfo.Locks)
		s.part.TakesSessionLock = s.part.TakesSessionLock || sessionLocks[function]
	case lockReaders[function]:
		s.reads = append(s.reads, callinfo.Locks)
	case opaqueBuiltins[function] || s.opaque[use{function, WhenCalled}]:
		s.part.IsKnown = false
	}
}
