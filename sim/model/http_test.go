package model

import (
	"io"
	"net/http"
	"testing"
)

func TestOutcomeOf(t *testing.T) {
	for want, statuses := range map[Outcome][]int{Done: {200, 201, 204}, Refused: {400, 404, 409, 429}, Unknown: {202, 303, 408, 499, 500, 503}} {
		for _, status := range statuses {
			resp := &http.Response{StatusCode: status}
			if got := OutcomeOf(resp, nil); got != want {
				t.Errorf("%d gives %d, want %d", status, got, want)
			}
			if OutcomeOf(resp, io.ErrUnexpectedEOF) != Unknown {
				t.Errorf("%d with a broken body is not Unknown", status)
			}
		}
	}
}

func TestAbsentValueIsRead(t *testing.T) {
	for method, want := range map[string]Outcome{"GET": Done, "PUT": Refused} {
		if got := OutcomeOf(&http.Response{StatusCode: 404, Request: &http.Request{Method: method}}, nil); got != want {
			t.Errorf("404 for %s gives %d, want %d", method, got, want)
		}
	}
}
