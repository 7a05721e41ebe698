// Package keyspace has the data of a simulated Redis server.
//
// The server's node.Store says which keys exist and when they expire, whatever their type. So clocks, crashes,
// failovers and evictions treat all types alike. The store has the values of strings too. For any other key it has
// a placeholder, and miniredis has the content.
package keyspace

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/node"
)

// A Key is a name in one of the numbered databases.
type Key struct {
	DB   int
	Name string
}

// A Type is the type of a value, as miniredis calls it.
type Type string

// The types.
const (
	None        Type = ""
	String      Type = "string"
	Hash        Type = "hash"
	List        Type = "list"
	Set         Type = "set"
	SortedSet   Type = "zset"
	Stream      Type = "stream"
	HyperLogLog Type = "hll"
)

// Never is the expiry of a key without a TTL. All other times here are Unix milliseconds of the server's clock.
const Never = math.MaxInt64

// An Entry is what the store has for a key.
type Entry struct {
	Type    Type
	Value   string // a string, or the placeholder
	Expires int64
	Fields  map[string]int64 // when fields of a hash expire; never changed in place
}

// Exists reports whether there is such a key.
func (e Entry) Exists() bool { return e.Type != None }

// FieldExpires returns when a field of a hash expires.
func (e Entry) FieldExpires(field string) int64 { return cmp.Or(e.Fields[field], Never) }

// WithFieldExpiry returns the entry of a hash with another expiry for some fields.
func (e Entry) WithFieldExpiry(when int64, fields ...string) Entry {
	e.Fields = maps.Collect(maps.All(e.Fields))
	for _, field := range fields {
		if when == Never {
			delete(e.Fields, field)
		} else {
			e.Fields[field] = when
		}
	}
	return e
}

// A Keyspace is the data of one server. It lasts for the whole run: the store decides what a crash leaves of it.
type Keyspace struct {
	// OnChange is called after each change of a key, whatever the cause. It must not read or change keys.
	OnChange func(Key)

	// OnLookup is called with each key that is looked up, or with callinfo.Everything.
	OnLookup func(name string)

	machine      endpoint.Machine
	store        *node.Store
	names        map[Key]string   // see storedName
	keys         map[string]Key   // the reverse
	placeholders map[string]Entry // what each stands for: Type and Fields
	contents     contents
}

// Of returns the keyspace of a server.
func Of(machine endpoint.Machine) *Keyspace {
	store := machine.Store()
	if ks, ok := store.Observer.(*Keyspace); ok {
		return ks
	}
	ks := &Keyspace{
		machine: machine, store: store, names: map[Key]string{}, keys: map[string]Key{}, placeholders: map[string]Entry{},
	}
	store.Observer = ks
	return ks
}

// Changed implements node.Observer.
func (ks *Keyspace) Changed(name string) {
	ks.machine.NoteChange(name)
	ks.OnChange(ks.keyOf(name))
}

// RolledBack implements node.Observer.
func (ks *Keyspace) RolledBack(to int64) { ks.contents.rollBack(to) }

// storedName returns the name of a key in the store, which has no databases. Tests and faults name a key without
// its database, so the first database to use a name gets it as it is.
func (ks *Keyspace) storedName(key Key) string {
	name, known := ks.names[key]
	if known {
		return name
	}
	for name = key.Name; ks.taken(name, key); {
		name += fmt.Sprintf(" (db %d)", key.DB)
	}
	ks.names[key], ks.keys[name] = name, key
	return name
}

// taken reports whether a name in the store belongs to another key.
func (ks *Keyspace) taken(name string, key Key) bool {
	_, given := ks.keys[name]
	_, _, stored := ks.store.Holder(ks.machine.Wall(), name)
	return (given || stored) && ks.keyOf(name) != key
}

// keyOf is the reverse of storedName. What Process.Lock has stored, with no connection, is in database 0.
func (ks *Keyspace) keyOf(name string) Key {
	if key, ok := ks.keys[name]; ok {
		return key
	}
	return Key{Name: name}
}

// epoch returns what a correct clock shows at the start of the run. The store counts from there.
func (ks *Keyspace) epoch() int64 { return ks.machine.Epoch() / 1e6 }

// Now returns what the server's clock shows.
func (ks *Keyspace) Now() int64 { return lockop.Milliseconds(ks.machine.Wall()) + ks.epoch() }

// At calls f when the server's clock shows a time.
func (ks *Keyspace) At(when int64, f func()) {
	if when-ks.epoch() < lockop.Forever {
		ks.machine.At((when-ks.epoch())*1e6, f)
	}
}

// Get looks up a key. What has expired is deleted, and stays so if the clock is set back.
func (ks *Keyspace) Get(key Key) Entry {
	ks.OnLookup(key.Name)
	return ks.get(key)
}

// get is Get without a call of OnLookup.
func (ks *Keyspace) get(key Key) Entry {
	e := ks.peek(key)
	if !e.Exists() {
		ks.put(key, e)
	}
	return ks.expireFields(key, e, ks.Now())
}

func (ks *Keyspace) peek(key Key) Entry {
	value, expires, ok := ks.store.Holder(ks.machine.Wall(), ks.storedName(key))
	if !ok {
		return Entry{Expires: Never}
	}
	e := Entry{Type: String, Value: value, Expires: expires + ks.epoch()}
	if expires == lockop.Forever {
		e.Expires = Never
	}
	if meant, ok := ks.placeholders[value]; ok {
		e.Type, e.Fields = meant.Type, meant.Fields
	}
	return e
}

// put writes an entry to the store, or deletes the key if the entry has no type.
func (ks *Keyspace) put(key Key, e Entry) {
	name := ks.storedName(key)
	if !e.Exists() {
		ks.store.Evict(ks.machine.Now(), name)
		return
	}
	expires := e.Expires - ks.epoch()
	switch {
	case e.Expires == Never:
		expires = lockop.Forever
	case expires == lockop.Forever: // a TTL of a hundred years, set at the start of the run
		expires++
	}
	ks.store.Put(ks.machine.Now(), name, ks.storedValue(e), expires)
}

// storedValue returns a string, or a placeholder. Each new key gets a new placeholder, which stays while the content
// changes: if the key is a lock, the verdict takes it for the owner value.
func (ks *Keyspace) storedValue(e Entry) string {
	meant := ks.placeholders[e.Value]
	if e.Type == String || meant.Type == e.Type && maps.Equal(meant.Fields, e.Fields) {
		return e.Value
	}
	placeholder := endpoint.Placeholder(string(e.Type), len(ks.placeholders)+1)
	ks.placeholders[placeholder] = e
	return placeholder
}

// ScanOfFields notes the hash fields whose TTL is running at a reading of the wall clock, in nanoseconds. Its result
// deletes the noted fields that have expired at a later reading, unless they have got another TTL. Package cluster
// calls the method when the clock steps ahead, and the result when it steps back.
func (ks *Keyspace) ScanOfFields(before int64) func(wall int64) {
	noted := map[Key]Entry{}
	for _, name := range ks.store.Names() {
		key := ks.keyOf(name)
		if e := ks.peek(key); len(e.Fields) > 0 {
			noted[key] = e
		}
	}
	return func(wall int64) {
		from, to := lockop.Milliseconds(before)+ks.epoch(), lockop.Milliseconds(wall)+ks.epoch()
		for _, name := range ks.store.Names() {
			key := ks.keyOf(name)
			ks.deleteFields(key, ks.peek(key), func(field string, when int64) bool {
				wasRunning := when == noted[key].Fields[field] && when >= from
				return wasRunning && when < to
			})
		}
	}
}

// expireFields deletes the fields of a hash that have expired by now, and returns what is left.
func (ks *Keyspace) expireFields(key Key, e Entry, now int64) Entry {
	return ks.deleteFields(key, e, func(_ string, when int64) bool { return when < now })
}

// deleteFields deletes some of the fields of a hash that have a TTL, and returns what is left.
func (ks *Keyspace) deleteFields(key Key, e Entry, hasExpired func(field string, when int64) bool) Entry {
	var expired []string
	for field, when := range e.Fields { // the order of deletion does not show
		if hasExpired(field, when) {
			expired = append(expired, field)
		}
	}
	if len(expired) == 0 {
		return e
	}
	command := Command{DB: key.DB, Args: append([]string{"hdel", key.Name}, expired...), Writes: true}
	ks.contents.execute(ks.newStep(command))
	e.Type = ks.contents.typeOf(key)
	ks.put(key, e.WithFieldExpiry(Never, expired...))
	return ks.get(key)
}

// ExpireOnTime deletes a key as soon as it or one of its fields expires, so that OnChange is called then and not
// at the next access. OnChange may call it.
func (ks *Keyspace) ExpireOnTime(key Key) {
	e := ks.peek(key)
	when := e.Expires
	for _, fieldExpires := range e.Fields {
		when = min(when, fieldExpires)
	}
	if when != Never {
		ks.At(when+1, func() { ks.get(key) })
	}
}

// Names returns the keys of a database, sorted.
func (ks *Keyspace) Names(db int) []string {
	ks.OnLookup(callinfo.Everything)
	var names []string
	for _, name := range ks.store.Names() {
		if key := ks.keyOf(name); key.DB == db && ks.get(key).Exists() {
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	return names
}
