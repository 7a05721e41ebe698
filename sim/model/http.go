package model

import "net/http"

// OutcomeOf returns what the caller of an HTTP request knows about it:
//
//	resp, err := client.Do(req)
//	outcome := model.OutcomeOf(resp, err)
//
// A status of 2xx is Done, and one of 4xx is Refused. Unknown are 202, which promises only a later effect, the timeouts 408 and
// 499, each other status, and each error: even a failed dial may follow a redirect or a retry. If you read the body, pass the
// error of that too. OutcomeOf neither reads nor closes the body.
//
// A GET that gets 404 is Done too: it has read that the value is absent. Give [Var.Saw] the zero value then, and not the body.
func OutcomeOf(resp *http.Response, err error) Outcome {
	const clientClosedRequest = 499
	if err != nil || resp == nil {
		return Unknown
	}
	isRead := resp.Request != nil && resp.Request.Method == http.MethodGet
	switch status := resp.StatusCode; {
	case status == http.StatusAccepted, status == http.StatusRequestTimeout, status == clientClosedRequest:
		return Unknown
	case status/100 == 2, status == http.StatusNotFound && isRead:
		return Done
	case status/100 == 4:
		return Refused
	}
	return Unknown
}
