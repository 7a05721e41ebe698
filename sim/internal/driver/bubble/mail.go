package bubble

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/base/tape"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file carries the messages of sim.Mailbox. Each is recorded like a write to a socket between two clients, and as on
// a socket, the next message back is its reply. So the faults, the search and the margin treat both alike.

// A postOffice has the mail of one run.
type postOffice struct {
	clients    []string
	links      *network.Network
	delivered  int                           // how many messages have joined a queue
	sent       map[[2]int]uint32             // how many messages, by sender and receiver
	unanswered map[correspondence]*letter    // the last that a program has got, until it replies
	waiting    map[*cluster.Client][]*letter // that have arrived, and wait for a turn of their receiver
}

// A correspondence is what a program exchanges with one client, through one mailbox.
type correspondence struct {
	program *cluster.Client
	peer    int
	mailbox string
}

// A letter is mail on its way.
type letter struct {
	world.Mail
	d      *core
	from   clock // of the process that has sent it
	to     int
	text   string
	stack  callsite.Stack // of the call of Send
	call   int            // its number in the history
	answer *letter        // that it replies to, until it has arrived

	isAnswered bool // if it has arrived twice, only the first reply counts

	// Aimed faults have left these for the letter, for its reply, and for the sender when that reply arrives.
	own, ofReply network.Rule
	returned     func()
}

func (d *core) postOffice() *postOffice {
	if d.mail == nil {
		sc := &d.w.Scenario
		clients, _ := sc.Machines()
		d.mail = &postOffice{
			clients: clients, links: sc.Network.Between(^sc.Seed, clients, clients), // as for sockets
			sent: map[[2]int]uint32{}, unanswered: map[correspondence]*letter{}, waiting: map[*cluster.Client][]*letter{},
		}
	}
	return d.mail
}

// Post implements world.GoroutineDriver. On a machine, a goroutine may wait while it holds a mutex.
func (d *machineDriver) Post(p *world.Process, mail world.Mail) {
	l := d.newLetter(p, mail)
	d.Enter(p, history.Requested, mail.To)
	defer d.endTurn()
	l.send()
}

// Post implements world.GoroutineDriver. It takes no turn, because the caller may hold a mutex. The letter leaves with the others of
// its process, when all code waits.
func (d *bubbleDriver) Post(p *world.Process, mail world.Mail) {
	const mostUnsent = 1024
	l := d.newLetter(p, mail)
	d.mu.Lock()
	d.unsent[p] = append(d.unsent[p], l)
	unsent := len(d.unsent[p])
	d.mu.Unlock()
	switch unsent {
	case 1:
		d.Later(p, func() {
			l.from.client.Begin()
			l.from.run(func() { d.sendUnsent(p) }) // an aimed pause makes it wait
		})
	case mostUnsent: // so an endless loop meets the limits of the run
		d.Enter(p, history.Requested, "")
		d.endTurn()
	}
}

// sendUnsent sorts the letters by receiver, because goroutines that send to one peer each have raced.
func (d *core) sendUnsent(p *world.Process) {
	defer d.endTurn()
	d.mu.Lock()
	letters := d.unsent[p]
	delete(d.unsent, p)
	d.mu.Unlock()
	slices.SortStableFunc(letters, func(a, b *letter) int { return cmp.Compare(a.To, b.To) })
	for _, l := range letters {
		l.send()
	}
}

func (d *core) newLetter(p *world.Process, mail world.Mail) *letter {
	text := cmp.Or(shortened(tape.Brief(mail.Body)), "message")
	return &letter{Mail: mail, d: d, from: d.clock(p), text: text, stack: callsite.Here()}
}

// send needs exclusive access to the world.
func (l *letter) send() {
	w, office := l.d.w, l.d.postOffice()
	if w.History.Closed {
		return
	}
	l.to = slices.Index(office.clients, l.To)
	with := correspondence{l.from.client, l.to, l.Mailbox}
	if l.answer = office.unanswered[with]; l.answer != nil {
		l.own = l.answer.ofReply
		delete(office.unanswered, with)
	}
	call := history.Call{Name: scenario.CallSend, Key: fault.MailKey(l.To, l.Mailbox, kindOf(l.text)), Text: l.text}
	call.Trip.IsMail, call.Trip.Mail.Stack = true, w.CallLog.NumberOf(l.stack)
	l.call, l.returned = inject.Of(w).Send(l.from.p, l.to, call, l.disturb)
	if !w.History.Closed { // an aimed pause may have lasted until the end
		l.transmit()
	}
}

// kindOf returns the first word of a message's text. A number is no kind, or each message would be of a new one.
func kindOf(text string) string {
	isSeparator := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '_' && c != '-' }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if first, _ := utf8.DecodeRuneInString(word); unicode.IsLetter(first) {
			return word
		}
	}
	return "message"
}

// disturb applies an aimed fault to the letter, or to its reply.
func (l *letter) disturb(a scenario.Aimed) {
	kind, rule := fault.Aimed(a.Kind), &l.own
	if kind.Victim == fault.Reply {
		rule = &l.ofReply
	}
	rule.Late, rule.Drop = rule.Late+a.For, rule.Drop || kind.Drops()
}

func (l *letter) transmit() {
	w, office, from := l.d.w, l.d.mail, l.from.client.ID
	delivery := network.Delivery{At: w.Now + int64(10*time.Microsecond)} // as on a loopback socket
	if link := [2]int{from, l.to}; from != l.to {
		office.sent[link]++
		delivery = office.links.Send(w.Now, network.Message{Client: from, Node: l.to, Nth: office.sent[link]})
	}
	carry := func(arrival int64) {
		w.Note(&history.Event{
			Kind: history.Carried, Client: int16(from), Node: int16(w.Scenario.PlaceOf(l.to)), Proc: -1,
			Note: w.History.Number(l.text), Value: arrival,
		})
		if arrival != history.LostOnWay {
			w.Schedule(arrival, l.arrive)
		}
	}
	if delivery.Lost || delivery.Refused || l.own.Drop {
		carry(history.LostOnWay)
		l.lose(callinfo.LostInNetwork)
		return
	}
	carry(delivery.At + int64(l.own.Late))
	if delivery.Again > 0 {
		carry(delivery.Again + int64(l.own.Late))
	}
}

// arrive queues the letter for the program that runs on its receiver now, if there is one.
func (l *letter) arrive() {
	w, waiting := l.d.w, l.d.mail.waiting
	receiver := w.Current(l.to)
	hasStarted := receiver.Slot != receiver.ID || w.Now >= int64(receiver.Conf.Start)
	if receiver.Dead || !hasStarted {
		l.lose(callinfo.ReceiverDown)
		return
	}
	waiting[receiver] = append(waiting[receiver], l)
	if len(waiting[receiver]) == 1 { // otherwise a turn is pending already
		l.d.deliverNext(receiver)
	}
}

// lose notes why the letter was not delivered.
func (l *letter) lose(why callinfo.Loss) {
	if h := &l.d.w.History; !h.Closed {
		h.Calls[l.call].Trip.Mail.Loss = why
	}
}

// deliverNext hands a program its oldest letter, in a turn of its own. So a pause holds it back, and no timer wakes the
// code together with it. A real select may take either first, so the seed decides between letters and timers.
func (d *core) deliverNext(receiver *cluster.Client) {
	t := turn{stage: timerFires, client: receiver, process: -1}
	if d.w.Scenario.Seed%2 == 0 {
		t.stage, t.process = sleeperWakes, math.MaxInt
	}
	t.begin = func() {
		if d.w.History.Closed {
			return
		}
		waiting := d.mail.waiting
		l := waiting[receiver][0]
		waiting[receiver] = waiting[receiver][1:]
		if len(waiting[receiver]) > 0 {
			d.deliverNext(receiver)
		}
		l.deliver(receiver)
	}
	d.enqueue(t)
}

// deliver first notes that the letter is a reply, at which a fault may pause its receiver.
func (l *letter) deliver(receiver *cluster.Client) {
	asked := l.answer
	l.answer = nil // or each letter would keep all earlier ones in memory
	if asked == nil || asked.isAnswered || asked.from.client != receiver {
		l.put(receiver)
		return
	}
	asked.isAnswered = true
	if l.d.w.Rules().Output.Notes.Answer(asked.call, l.d.w.Now); asked.returned == nil {
		l.put(receiver)
		return
	}
	receiver.Begin()
	asked.from.run(func() {
		defer l.d.endTurn()
		asked.returned()
		l.put(receiver)
	})
}

// put adds the letter to the queue of its receiver's mailbox.
func (l *letter) put(receiver *cluster.Client) {
	w, office := l.d.w, l.d.mail
	if w.History.Closed {
		return
	}
	c := &w.History.Calls[l.call]
	if !l.Put(receiver.Slot) {
		l.lose(callinfo.MailboxFull)
		return
	}
	office.unanswered[correspondence{receiver, l.from.client.ID, l.Mailbox}] = l
	if c.Trip.Served.Happened() {
		c.Trip.Mail.Again = w.Now
		return
	}
	office.delivered++
	c.Result = history.Succeeded
	c.Trip.Served = callinfo.Instant{Step: w.History.Len(), At: w.Now}
	c.Trip.Mail.Order = office.delivered
}

// AwaitMail implements world.GoroutineDriver.
func (d *core) AwaitMail(ctx context.Context, p *world.Process, wait world.MailWait) error {
	nth := d.sequence.Add(1)
	if ctx.Err() == nil && wait(d.ended) {
		return nil
	}
	d.driver.resume(d.clock(p).client, nth)
	d.driver.Enter(p, contextEnded, "")
	defer d.endTurn()
	if ctx.Err() == nil {
		return endedCall{context.Canceled, world.ErrEnded}
	}
	return contextError(ctx)
}
