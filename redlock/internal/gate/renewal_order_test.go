package gate

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestOrderOfRenewals: whatever the lead was before, the earliest renewal that has it goes first, or else the latest.
func TestOrderOfRenewals(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q renewals
		now, waiting := time.Unix(0, 0), map[time.Duration]int{} // by the time that they have left
		const most = 20
		durations := rapid.Map(rapid.IntRange(0, most), func(n int) time.Duration { return time.Duration(n) })
		for range 50 {
			left := durations.Draw(t, "left")
			q.add(renewal{deadline: now.Add(left)})
			waiting[left]++
			q.lead = durations.Draw(t, "lead")

			want := time.Duration(-1)
			for d := range time.Duration(most + 1) {
				if waiting[d] > 0 && want < q.lead {
					want = d
				}
			}
			if !q.arrange(now) || q.first().deadline.Sub(now) != want {
				t.Fatalf("with a lead of %v, the first has not %v left: %+v", q.lead, want, q)
			}
			if rapid.Bool().Draw(t, "has a slot") {
				q.take()
				waiting[want]--
			}
		}
	})
}

// TestLeadFades: a pause teaches a lead that is far too long. Were it kept, the gate would give up locks that it can renew.
func TestLeadFades(t *testing.T) {
	const slots, pause = 16, 8 * time.Second
	var q renewals
	began := time.Unix(0, 0)
	done := turn{renewal{deadline: began.Add(time.Second)}, began}
	q.learn(done, TooLate, began.Add(pause), slots)
	learned := q.lead
	for range 3 * leadMemory * slots {
		q.learn(done, InTime, began.Add(pause), slots)
	}
	if learned <= pause || q.lead <= 0 || q.lead > learned/10 {
		t.Errorf("a pause of %v gave a lead of %v, and %v is left of it", pause, learned, q.lead)
	}
}
