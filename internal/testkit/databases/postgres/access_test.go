package postgres

import (
	"fmt"
	"slices"
	"testing"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"
)

// A call's tables are not known if it uses what the migration has made to touch other tables.
func TestCallsNameTheirTables(t *testing.T) {
	needServer(t)
	db := simpg.Host(t, "db", simpg.SQL(schema, `CREATE VIEW v AS TABLE log; CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE)`))
	list := steps{"BEGIN", "INSERT INTO log (who) SELECT gen_random_uuid() FROM t", "COMMIT", "SELECT stamp()", "TABLE v", "DELETE FROM t"}
	h, err := sim.Run(plain(1), simtest.InBubble(t), db, sim.Do(func(p *sim.Process) { new(notes).follow(p, list) }))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range h.Calls {
		if c.Text != "" {
			got = append(got, fmt.Sprintf("%v>%v %t", c.Access.Reads, c.Access.Writes, c.Access.IsKnown))
		}
	}
	if want := []string{"> true", "t>log true", ">log true", "> false", "v> false", "t>t false"}; !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
