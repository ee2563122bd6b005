// The messages whose old versions have another shape than the newest.

package api_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/addpartitionstotxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/leavegroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestOldVersionNeedsExactlyOneElement(t *testing.T) {
	for _, n := range []int{0, 1, 2} {
		for _, c := range []struct {
			data fastcodec.Appender
			last int16 // of the old versions
		}{
			{&offsetfetch.RequestData{Groups: make([]offsetfetch.RequestGroupData, n)}, 7},
			{&offsetfetch.ResponseData{Groups: make([]offsetfetch.ResponseGroupData, n)}, 7},
			{&findcoordinator.RequestData{CoordinatorKeys: make([][]byte, n)}, 3},
			{&findcoordinator.ResponseData{Coordinators: make([]findcoordinator.ResponseCoordinatorData, n)}, 3},
			{&leavegroup.RequestData{Members: make([]leavegroup.RequestMemberData, n)}, 2},
			{&addpartitionstotxn.RequestData{Transactions: make([]addpartitionstotxn.RequestTransactionData, n)}, 3},
			{&addpartitionstotxn.ResponseData{ResultsByTransaction: make([]addpartitionstotxn.ResponseTransactionData, n)}, 3},
		} {
			if n == 1 {
				written(t, c.data, c.last)
				continue
			}
			for version := range c.last + 1 {
				if _, err := c.data.AppendTo(nil, version); !errors.Is(err, fastcodec.ErrNotInVersion) {
					t.Errorf("%T v%d with %d elements: got %v", c.data, version, n, err)
				}
			}
			wantError(t, c.data, c.last, fmt.Sprintf("want exactly one element, or version %d or later", c.last+1))
		}
	}
}

func TestOldElementRefusesWhatItWouldLose(t *testing.T) {
	tags := []fastcodec.Tag{{Number: 9}}
	wantError(t, &deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{Topic: ordersName, TopicID: ordersID}}}, 5, "Topics[0].TopicId: field not in this version: want version 6 or later, or the default")
	wantError(t, &leavegroup.RequestData{Members: []leavegroup.RequestMemberData{{GroupInstanceID: []byte("i")}}}, 2, "Members[0].GroupInstanceId: field not in this version: want version 3 or later, or the default, null, as in the library's constructor")
	wantError(t, &addpartitionstotxn.RequestData{Transactions: []addpartitionstotxn.RequestTransactionData{{VerifyOnly: true}}}, 3, "Transactions[0].VerifyOnly: field not in this version: want version 4 or later, or the default")
	tagged := deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{UnknownTags: tags}}}
	if _, err := tagged.AppendTo(nil, 5); !errors.Is(err, fastcodec.ErrTagsNotSupported) {
		t.Errorf("an element with tags: got %v", err)
	}
	written(t, &deletetopics.RequestData{UnknownTags: tags}, 5) // the message has its own section
}

func TestOldLeaveGroupHasTheErrorOfItsOnlyMember(t *testing.T) {
	unknown := leavegroup.ResponseMemberData{ErrorCode: fastcodec.CodeUnknownMemberID}
	for _, c := range []struct {
		data leavegroup.ResponseData
		want string
	}{
		{leavegroup.ResponseData{}, "\x00\x00"},
		{leavegroup.ResponseData{Members: []leavegroup.ResponseMemberData{unknown}}, "\x00\x19"},
		{leavegroup.ResponseData{Members: []leavegroup.ResponseMemberData{unknown}, ErrorCode: fastcodec.CodeNotCoordinator}, "\x00\x10"},
	} {
		var view leavegroup.Response
		reparse(t, &view, &c.data, 0)
		if string(view.Body()) != c.want || view.Members().Len() != 0 {
			t.Errorf("got %x with %d members, want %x with none", view.Body(), view.Members().Len(), c.want)
		}
	}
	wantError(t, &leavegroup.ResponseData{Members: make([]leavegroup.ResponseMemberData, 2)}, 2, "want at most one element, or version 3 or later")
}

func TestOldResponseLacksItsName(t *testing.T) {
	var found findcoordinator.Response
	var offsets offsetfetch.Response
	var added addpartitionstotxn.Response
	g := []byte("g")
	for _, c := range []struct {
		view  fastcodec.Message
		data  func(name []byte) fastcodec.Appender
		name  func() ([]byte, bool)
		first int16 // that has the name
	}{
		{&found, func(name []byte) fastcodec.Appender {
			return &findcoordinator.ResponseData{Coordinators: []findcoordinator.ResponseCoordinatorData{{Key: name}}}
		}, func() ([]byte, bool) { return found.Coordinators().At(0).Key() }, 4},
		{&offsets, func(name []byte) fastcodec.Appender {
			return &offsetfetch.ResponseData{Groups: []offsetfetch.ResponseGroupData{{GroupID: name}}}
		}, func() ([]byte, bool) { return offsets.Groups().At(0).GroupID() }, 8},
		{&added, func(name []byte) fastcodec.Appender {
			return &addpartitionstotxn.ResponseData{ResultsByTransaction: []addpartitionstotxn.ResponseTransactionData{{TransactionalID: name}}}
		}, func() ([]byte, bool) { return added.ResultsByTransaction().At(0).TransactionalID() }, 4},
	} {
		reparse(t, c.view, c.data(g), c.first)
		if name, ok := c.name(); !ok || string(name) != "g" {
			t.Errorf("%T v%d: got %q, %t", c.view, c.first, name, ok)
		}
		reparse(t, c.view, c.data(g), c.first-1)
		if name, ok := c.name(); ok || name != nil {
			t.Errorf("%T v%d: got %q, %t", c.view, c.first-1, name, ok)
		}
		written(t, c.data(nil), c.first-1)
		written(t, c.data([]byte{}), c.first)
		if _, err := c.data(nil).AppendTo(nil, c.first); !errors.Is(err, fastcodec.ErrNull) {
			t.Errorf("%T v%d without the name: got %v", c.view, c.first, err)
		}
	}
}

// A helper around client.Do checks the error code of any response that has one.
func TestErrorCodeIsThatOfTheOnlyElement(t *testing.T) {
	type coded interface {
		fastcodec.Message
		ErrorCode() fastcodec.ErrorCode
	}
	group := offsetfetch.NewRequestGroupData()
	for _, n := range []int{1, 2} {
		for _, c := range []struct {
			req      fastcodec.Appender
			resp     coded
			versions []int16
		}{
			{&findcoordinator.RequestData{CoordinatorKeys: make([][]byte, n)}, new(findcoordinator.Response), []int16{6, 0, 3}},
			{&offsetfetch.RequestData{Groups: []offsetfetch.RequestGroupData{group, group}[:n]}, new(offsetfetch.Response), []int16{9, 2, 7}},
		} {
			want := fastcodec.CodeNotCoordinator
			if n > 1 { // of several, none speaks for all
				want, c.versions = 0, c.versions[:1]
			}
			for _, version := range c.versions {
				body, err := layout.AppendRefusal(nil, c.req.APIKey(), version, written(t, c.req, version), fastcodec.CodeNotCoordinator, "")
				if err := errors.Join(err, c.resp.Parse(body, version)); err != nil {
					t.Fatal(err)
				}
				if got := c.resp.ErrorCode(); got != want {
					t.Errorf("%T v%d with %d elements: got %v, want %v", c.resp, version, n, got, want)
				}
			}
		}
	}
}
