package mysql

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
)

// loadZones fills the server's tables of named time zones from the computer's. Without them, CONVERT_TZ returns NULL.
func loadZones(a *admin) {
	var zones, names, types, transitions []string
	ids := map[string]int{} // by the content of a file, which many names share
	files := os.DirFS("/usr/share/zoneinfo")
	fs.WalkDir(files, ".", func(path string, _ fs.DirEntry, _ error) error { // what cannot be read is no zone
		if path == "posix" || path == "right" || path == "localtime" { // copies, and the computer's own setting
			return skip(files, path)
		}
		data, _ := fs.ReadFile(files, path)
		zone, err := time.LoadLocationFromTZData(path, data)
		if err != nil {
			return nil
		}
		id, isKnown := ids[string(data)]
		if !isKnown {
			id = len(ids) + 1
			ids[string(data)] = id
			ownTypes, ownTransitions := rowsOf(id, zone)
			zones = append(zones, fmt.Sprintf("(%d, 'N')", id))
			types, transitions = append(types, ownTypes...), append(transitions, ownTransitions...)
		}
		names = append(names, fmt.Sprintf("(%s, %d)", literal(path), id))
		return nil
	})
	insert := func(table string, rows []string) {
		if len(rows) > 0 {
			a.exec("INSERT IGNORE INTO mysql." + table + " VALUES " + strings.Join(rows, ","))
		}
	}
	insert("time_zone", zones)
	insert("time_zone_name", names)
	insert("time_zone_transition_type", types)
	insert("time_zone_transition", transitions)
}

// skip returns what makes a walk leave out a file or a folder.
func skip(files fs.FS, path string) error {
	if info, err := fs.Lstat(files, path); err == nil && info.IsDir() {
		return fs.SkipDir
	}
	return nil
}

// rowsOf returns the offsets of a zone and their changes, for the years that a TIMESTAMP can hold.
func rowsOf(id int, zone *time.Location) (types, transitions []string) {
	const lastYear = 2037
	var offsets []int
	for t := time.Unix(0, 0).In(zone); t.Year() <= lastYear; {
		_, offset := t.Zone()
		if !slices.Contains(offsets, offset) {
			types = append(types, fmt.Sprintf("(%d, %d, %d, 0, '')", id, len(offsets), offset))
			offsets = append(offsets, offset)
		}
		_, end := t.ZoneBounds()
		if _, before := t.Add(-time.Second).Zone(); before != offset {
			transitions = append(transitions, fmt.Sprintf("(%d, %d, %d)", id, t.Unix(), slices.Index(offsets, offset)))
		}
		switch {
		case end.IsZero():
			return types, transitions
		case end.After(t):
			t = end
		default: // ZoneBounds ends a leap year a day early
			t = t.Add(24 * time.Hour)
		}
	}
	return types, transitions
}
