// The objects of talk -json.

package main

import (
	"encoding/json"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk"
)

// talkLine is what the objects of requests and of ended connections have in common.
type talkLine struct {
	At       float64 `json:"at"`             // seconds since the start of the capture
	Time     string  `json:"time,omitempty"` // JSON lines have none
	Conn     int     `json:"conn"`
	Client   string  `json:"client,omitempty"`
	Broker   string  `json:"broker,omitempty"`
	ClientID string  `json:"clientId"`
	Software string  `json:"software,omitempty"`
	User     string  `json:"user,omitempty"`
}

type talkRequest struct {
	talkLine
	API         string      `json:"api"`
	Version     int16       `json:"version"`
	Request     int         `json:"request"` // bytes
	Response    int         `json:"response"`
	Latency     float64     `json:"latency"`            // in ms
	Throttle    float64     `json:"throttle,omitempty"` // in ms
	Missing     string      `json:"missing,omitempty"`
	Topics      []string    `json:"topics,omitempty"`
	Group       string      `json:"group,omitempty"`
	Transaction string      `json:"transaction,omitempty"`
	Errors      []talkError `json:"errors,omitempty"`
	Steps       []talkError `json:"steps,omitempty"` // codes that are no errors
	Fault       string      `json:"fault,omitempty"`
	Remark      string      `json:"remark,omitempty"`
}

type talkError struct {
	Code   string   `json:"code"`
	Count  int      `json:"count"`
	Places []string `json:"places,omitempty"`
	Text   string   `json:"text,omitempty"`
}

type talkEnding struct {
	talkLine
	Requests int    `json:"requests"`
	Ending   string `json:"ending"`
	Failed   bool   `json:"failed"`
}

type talkTotals struct {
	Totals *talk.Report `json:"totals"`
	Notes  []string     `json:"notes"`
}

func (t *talker) printJSON(v any) {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // the types have no values that JSON lacks
	}
	t.e.out.Write(append(text, '\n'))
}

func (t *talker) lineOf(at time.Time, c *talk.Conn) talkLine {
	l := talkLine{At: at.Sub(t.talk.Start).Seconds(), Conn: c.ID, ClientID: c.ClientID, Software: c.Software, User: c.Principal().Name}
	if t.dated {
		l.Time, l.Client, l.Broker = at.UTC().Format(time.RFC3339Nano), c.Client.String(), c.Broker.String()
	}
	if t.talk.Untimed {
		l.Time = ""
	}
	return l
}

func (t *talker) requestOf(x *talk.Exchange) *talkRequest {
	r := &talkRequest{talkLine: t.lineOf(x.At, x.Conn), API: apiOf(x), Version: x.Version, Request: x.Request, Response: x.Response,
		Latency: float64(x.Latency.Microseconds()) / 1e3, Missing: x.Answer.String(), Topics: x.Topics.Names(), Group: x.Group, Transaction: x.Transaction,
		Throttle: float64(x.Throttle.Milliseconds()), Errors: talkErrors(x.Errors), Steps: talkErrors(x.Retried), Fault: x.Fault, Remark: x.Remark}
	if x.Normal {
		r.Errors, r.Steps = nil, r.Errors
	}
	return r
}

func talkErrors(errors []talk.Error) (all []talkError) {
	for _, e := range errors {
		all = append(all, talkError{e.Code.String(), e.Count, e.Places, e.Text})
	}
	return all
}
