package legacy

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"strings"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A recorded history has a line with the scenario, a line for each event, and a last line with
// the checksum of all others.
type (
	firstLine struct {
		Version  int            `json:"history"`
		Scenario jsontext.Value `json:"scenario"`
	}
	eventLine struct {
		Step   int    `json:"step"`
		At     int64  `json:"at"`
		Kind   string `json:"kind"`
		Client string `json:"client"`
		Proc   int16  `json:"proc"`
		Node   string `json:"node"`
		Local  int64  `json:"local"`
		Op     string `json:"op"`
		Status string `json:"status"`
		Nth    uint32 `json:"nth"`
		Key    text   `json:"key"`
		Owner  text   `json:"owner"`
		Value  int64  `json:"value"`
		Note   text   `json:"note"`
	}
	lastLine struct {
		End      int64  `json:"end"`
		Checksum string `json:"sha256"`
	}
)

// text is a string that is recorded in base64 if it is not UTF-8.
type text string

func (t *text) UnmarshalText(b []byte) (err error) {
	if code, ok := bytes.CutPrefix(b, []byte("\x00base64:")); ok {
		b, err = base64.StdEncoding.AppendDecode(nil, code)
	}
	*t = text(b)
	return err
}

// The words of the format. Kinds are in the order of their constants, from history.Started.
var (
	kinds = strings.Fields(`started ended read slept asked sent executed dropped answered heard gave-up granted refused
		extended unextended releasing released lost faulted healed holds wanted fenced wrote stored noted over`)
	statuses = map[string]redlock.Status{
		"": redlock.Failed, "done": redlock.Done, "gone": redlock.Gone, "others": redlock.Others, "ours": redlock.Ours,
	}
	operations = map[string]redlock.Op{
		"": 0, "acquire": redlock.OpAcquire, "extend": redlock.OpExtend, "release": redlock.OpRelease,
		"delete": lockop.OpDelete, "expire": lockop.OpExpire, "expire own": lockop.OpExpireOwn,
		"extend or set": lockop.OpExtendOrAcquire, "set for good": lockop.OpAcquireForever,
		"acquire and count": lockop.OpAcquireCount, "command": lockop.OpCommand,
	}
)

type historyReader struct {
	h               *history.History // nil before the first line
	clients, places []string
	checksum        hash.Hash
}

func readHistory(r io.Reader) (*history.History, error) {
	in := historyReader{checksum: sha256.New()}
	if err := eachLine(r, in.line); err != nil {
		return nil, err
	}
	if !in.h.Closed {
		return nil, errors.New("the recorded history is cut off: its last line is missing")
	}
	return in.h, nil
}

func (in *historyReader) line(line []byte) error {
	defer fmt.Fprintf(in.checksum, "%s\n", line)
	switch {
	case in.h == nil:
		return in.first(line)
	case in.h.Closed:
		return errors.New("text after the end of the recorded history")
	case bytes.HasPrefix(line, []byte(`{"end":`)):
		return in.last(line)
	}
	return in.event(line)
}

func (in *historyReader) first(line []byte) error {
	var first firstLine
	if err := json.Unmarshal(line, &first); err != nil {
		return damaged(err)
	}
	if first.Version != 1 {
		return fmt.Errorf("a recorded history of version %d: this program reads version 1", first.Version)
	}
	sc, err := scenario.Parse("scenario", first.Scenario)
	if err != nil {
		return err
	}
	in.h = new(history.History)
	in.h.Reset(&sc)
	in.clients, in.places = sc.Machines()
	return nil
}

func (in *historyReader) last(line []byte) error {
	var last lastLine
	if err := json.Unmarshal(line, &last); err != nil {
		return damaged(err)
	}
	if last.Checksum != hex.EncodeToString(in.checksum.Sum(nil)) {
		return damaged(errors.New("its checksum does not match, so lines were changed or lost"))
	}
	in.h.End, in.h.Closed = last.End, true
	return nil
}

func (in *historyReader) event(line []byte) error {
	var l eventLine
	if err := json.Unmarshal(line, &l); err != nil {
		return damaged(err)
	}
	if want := in.h.Len() + 1; l.Step != want {
		return damaged(fmt.Errorf("step %d stands where step %d belongs", l.Step, want))
	}
	op, knownOp := operations[l.Op]
	status, knownStatus := statuses[l.Status]
	e := history.Event{
		At: l.At, Local: l.Local, Value: l.Value, Proc: l.Proc, Nth: l.Nth, Op: op, Status: status,
		Kind:   history.EventKind(1 + slices.Index(kinds, l.Kind)),
		Client: int16(slices.Index(in.clients, l.Client)),
		Node:   int16(slices.Index(in.places, l.Node)),
		Key:    in.h.Number(string(l.Key)),
		Owner:  in.h.Number(string(l.Owner)),
		Note:   in.h.Number(string(l.Note)),
	}
	if !knownOp || !knownStatus || !fits(&e, &in.h.Scenario) {
		return damaged(fmt.Errorf("step %d is no event of this scenario", l.Step))
	}
	in.h.Add(&e)
	return nil
}

func damaged(why error) error { return fmt.Errorf("the recorded history is damaged: %w", why) }

// fits reports whether an event has the machines and the fault that readers of its kind index by.
func fits(e *history.Event, sc *scenario.Scenario) bool {
	hasClient := e.Client >= 0 && event.ProcessOf(e).Number >= -1
	hasResource := int(e.Node) >= len(sc.Nodes)
	hasNode := e.Node >= 0 && !hasResource
	switch e.Kind {
	case 0:
		return false
	case history.Over:
		return true
	case history.Faulted, history.Healed:
		return event.Fault(sc, e) != nil && (hasClient || hasNode)
	case history.Holds:
		return hasNode
	case history.Wrote, history.Stored:
		return hasClient && hasResource
	case history.Executed:
		return hasClient && hasNode
	case history.Sent, history.Dropped, history.Answered, history.Received, history.GaveUp:
		return hasClient && e.Node >= 0
	}
	return hasClient
}
