package savedinput

// A Case says what a property has made of rapid's random words, so that a replay can repeat its draws, and can notice if it
// has not. It is never changed in place, so scenarios may share it.
type Case struct {
	Property  int     `json:"property"`            // which call of simtest.Property in its test, from 1
	Scenarios []Span  `json:"scenarios,omitempty"` // the words from which each scenario was drawn
	Values    []Value `json:"values,omitempty"`    // the other draws, without tapes
}

// A Span is a part of rapid's random words.
type Span struct {
	From  int `json:"from"`
	Words int `json:"words"`
}
