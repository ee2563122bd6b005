// The promises of NameFunc and EndpointFunc, tested with functions that rely on them.

package proxy

import (
	"bytes"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// strictEdits wraps functions so that each call overwrites the last result of any of them.
type strictEdits struct {
	t    testing.TB
	last []byte
}

func garble(b []byte) {
	for i := range b {
		b[i] = '?'
	}
}

func (x *strictEdits) name(edit rewrite.NameFunc) rewrite.NameFunc {
	if edit == nil {
		return nil
	}
	return func(old, scratch []byte) ([]byte, rewrite.Action) {
		if len(scratch) > 0 || cap(scratch) < len(old)+256 {
			x.t.Errorf("scratch for %q has length %d and capacity %d", old, len(scratch), cap(scratch))
		}
		garble(x.last)
		garble(scratch[:min(cap(scratch), len(old)+256)])
		name, action := edit(old, scratch)
		x.last = bytes.Clone(name)
		return x.last, action
	}
}

func (x *strictEdits) endpoint(edit rewrite.EndpointFunc) rewrite.EndpointFunc {
	if edit == nil {
		return nil
	}
	return func(e rewrite.Endpoint) ([]byte, int32) {
		garble(x.last)
		host, port := edit(e)
		x.last = bytes.Clone(host)
		return x.last, port
	}
}

func (x *strictEdits) wrap(edits rewrite.Edits) rewrite.Edits {
	for _, names := range []*rewrite.Names{&edits.Topics, &edits.Groups, &edits.Transactions, &edits.Clusters} {
		names.Request, names.Response = x.name(names.Request), x.name(names.Response)
	}
	edits.Endpoints.Request, edits.Endpoints.Response = x.endpoint(edits.Endpoints.Request), x.endpoint(edits.Endpoints.Response)
	return edits
}

// isStrict reports whether a test's proxies get strict edits.
func isStrict(t testing.TB) bool { return strings.HasPrefix(t.Name(), "TestStrictEdits") }

// withStrictEdits returns options for a Proxy whose connections run in one goroutine.
func withStrictEdits(t testing.TB, o Options) Options {
	x := &strictEdits{t: t}
	o.Edits = x.wrap(o.Edits)
	if editsFor := o.EditsFor; editsFor != nil {
		o.EditsFor = func(s *Session) (rewrite.Edits, error) {
			edits, err := editsFor(s)
			return x.wrap(edits), err
		}
	}
	return o
}

// Tests of regular expressions or fetch sessions can't be among these: they need the functions of Prefix itself.
func TestStrictEditsChangeNoResult(t *testing.T) {
	for _, test := range []func(*testing.T){
		TestResponseToAcks0IsNotTakenForThatToAQuestion,
		TestRegularExpressionGetsAHiddenTopicOnlyAfterAGrant,
		TestAssignmentByRegularExpressionWaitsForTheNamesOfItsTopics,
		TestAssignmentWithADeletedTopicIsPostponedOnlyOnce,
		TestPostponedAssignmentThatGainsATopicWaitsAgain,
		TestAssignmentKeepsAHiddenTopicButItsSubscriptionIsRefused,
		TestStreamsMemberAsksAgainForEndpointsWithAHiddenTopic,
		TestPagesOfAllTopicsHaveExactlyTheVisibleOnes,
		TestResponseFunctionAloneGetsTheNamesOfIDs,
		TestAllVectorsKeepEachResultWhereSeveralLinksRefuse,
		TestDeadLetterTopicGetsThePrefixUnlessBlank,
		TestDeadLetterTopicThatTheBrokerWouldNotWriteToIsRefused,
		TestRefusalOfAHandlerOutlastsTheQuestionAboutDeadLetters,
		TestHiddenDeadLetterTopicRefusesTheRequest,
		TestForeignDeadLetterTopicIsNotDescribed,
		TestUncheckedDeadLetterTopicIsLogged,
		TestS3Captures,
		TestS6S13,
		TestS7,
		TestS8,
		TestP8S12,
		TestS11,
		TestUnreadable,
		TestBrokerThatRefusesAnEnlargedBatchIsLogged,
		TestFilterSeesNoRecordsOfATopicThatIsHiddenDuringASession,
		TestOddMemberDoesNotStopDescribeGroups,
		TestOddMemberDoesNotStopItsGroup,
		TestRefusedTopicOfAMemberStillEndsTheConnection,
		TestMetadataCreatesOnlyTopicsWithTheRight,
		TestMetadataWithNamesAndIDsCreatesNothingAndShowsNoForeignTopic,
		TestStreamsHeartbeatNeedsCreateOnTheTopicsOfTheGroupsTopology,
		TestRevokedReadEndsFetchesThatNameNoTopic,
		TestRecords,
		TestRefusedAcknowledgementsGetTheCode,
		TestNamesThatEditsHideOrRefuseGetErrorsByNameAndByID,
		TestHiddenNamesOfAllVectorsGetAnErrorAndReachNoBroker,
		TestRecordsBesideAHiddenTopicAreEditedOnce,
		TestCursorAtAHiddenTopicKeepsTheConnection,
		TestRefusedTopicIDGetsANullName,
		TestNoBatchOvertakesOneThatWasRefusedWithARetriableCode,
		TestTopicThatIsRevokedDuringAShareFetchKeepsTheResultOfItsAcknowledgements,
		TestTopicThatIsHiddenFromAnotherResponseEndsNoShareSession,
		TestTopicThatIsRevokedDuringAShareAcknowledgeKeepsItsResult,
		TestHiddenTopicThatTheClientHasNotAskedForIsLeftOutOfAShareFetch,
		TestHiddenIDFailsOnlyItsOwnAcknowledgements,
		TestShareSessionWithAHiddenTopicFromAnotherConnectionEnds,
		TestWideRequestsOfATenantGetAnAnswer,
		TestGroupWithARegularExpressionIsDescribedWithoutIt,
		TestEditsForSeparatesTheClientsOfOneProxy,
		TestOffsetsOfAllTopicsShowNoHiddenID,
		TestOffsetsOfUnknownIDsPassIfNothingHidesTopics,
		TestUnknownIDLeavesNoSubstituteInASession,
		TestIDReachesTheBrokerOnlyIfTheEditsShowAName,
		TestUnknownIDsOfAnsweredRequestsCountNoLonger,
	} {
		name := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		t.Run(name[strings.LastIndex(name, ".")+1:], test)
	}
}

func TestStrictEditsHideARenamedTopicByNameAndByID(t *testing.T) {
	names := rewrite.Prefix("a.")
	add := names.Request
	names.Request = func(old, scratch []byte) ([]byte, rewrite.Action) {
		if string(old) == "own" {
			return nil, rewrite.Hide
		}
		return add(old, scratch)
	}
	c := newTrial(t, newProxy(t, Options{Edits: rewrite.Edits{Topics: names}}))
	req := fetchIn(0, -1, ownID)
	req.Topics[0].Topic = []byte("own")
	c.ask(fastcodec.Fetch, 12, req).wantResults("own=29")
	c.ask(fastcodec.Fetch, 15, req).wantResults("#a1=29")
	c.ask(fastcodec.ShareFetch, 1, shareFetchOf(0, ownID)).wantResults("#a1=29")
	c.ask(fastcodec.Produce, 13, produceTo(t, ownID)).wantResults("#a1=29")
}
