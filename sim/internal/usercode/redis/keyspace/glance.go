package keyspace

// Glance returns the entry of a key for a report. Unlike Get it leaves no trace: it deletes nothing that has expired,
// and does not make the store list a new name. So it does not see a key that no command has looked up yet.
func (ks *Keyspace) Glance(key Key) Entry {
	if _, isKnown := ks.names[key]; !isKnown {
		return Entry{Expires: Never}
	}
	return ks.peek(key)
}
