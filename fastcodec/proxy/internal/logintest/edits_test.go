package logintest

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// noTeam stands for a user without edits.
const noTeam = "-"

// inTeams returns a connection of alice, who has logged in. Each call of EditsFor takes the next team.
func (r *rig) inTeams(forwarded bool, teams ...string) *wire {
	o := proxy.Options{SASL: true, EditsFor: func(*proxy.Session) (rewrite.Edits, error) {
		team := teams[0]
		teams = teams[1:]
		if team == noTeam {
			return rewrite.Edits{}, nil
		}
		return rewrite.Tenant(team)
	}}
	if forwarded {
		r.useMechanism("PLAIN")
	} else {
		o.Handler = r.logins()
	}
	r.start(o)
	return r.connect(front).logIn("alice")
}

func TestEachLoginGetsTheCurrentEdits(t *testing.T) {
	for name, forwarded := range map[string]bool{"package login": false, "broker": true} {
		runAs(t, name, func(r *rig) {
			w := r.inTeams(forwarded, "shop", "billing", "")
			r.must(w.produce())
			r.must(w.produce())
			r.must(w.logIn("alice").produce())
			if w.logIn("alice").produce() == nil {
				r.Error("a user without a team is served")
			}
			r.want(&r.events, 2, "shop.orders")
			r.want(&r.events, 1, "billing.orders")
			r.want(&r.events, 3, "orders")
		})
	}
}

func TestNewLoginLosesTheOldTeamsTopicID(t *testing.T) {
	run(t, func(r *rig) {
		w, req := r.inTeams(false, "shop", "billing"), orders(-1, 1)
		req.Topics[0].Topic, req.Topics[0].TopicID = nil, topicIDs["shop.orders"]
		w.call(13, req)
		w.logIn("alice").call(13, req)
		r.want(&r.events, 1, topicIDs["shop.orders"].String())
	})
}

// In a session, the broker goes on sending the topics that earlier requests have named.
func TestFetchSessionOutlastsALoginOnlyWithTheSameTopics(t *testing.T) {
	for _, x := range []struct {
		before, after string
		want          fastcodec.ErrorCode
	}{
		{"shop", "shop", 0},
		{noTeam, noTeam, 0},
		{"shop", "billing", fastcodec.CodeFetchSessionIDNotFound},
		{"shop", noTeam, fastcodec.CodeFetchSessionIDNotFound},
		{noTeam, "shop", fastcodec.CodeFetchSessionIDNotFound},
	} {
		runAs(t, x.before+" to "+x.after, func(r *rig) {
			w, req := r.inTeams(false, x.before, x.after, x.after), fetchFor(0)
			continues := func(epoch int32) fastcodec.ErrorCode {
				var resp fetch.Response
				req.SessionEpoch = epoch
				r.must(resp.Parse(w.call(12, req), 12))
				req.SessionID = max(req.SessionID, resp.SessionID())
				return resp.ErrorCode()
			}
			continues(0)
			w.logIn("alice")
			if code := continues(1); code != x.want {
				r.Errorf("got %v, want %v", code, x.want)
			}
			continues(0)
			w.logIn("alice")
			if code := continues(1); code != 0 {
				r.Errorf("a session that began with the new edits gets %v", code)
			}
		})
	}
}
