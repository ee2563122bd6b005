package main

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
)

// A handler encodes the response to a request in s.out.
type handler func(s *session, h fastcodec.RequestHeader, body []byte) error

// handlers has the APIs that the router serves, besides ApiVersions. It is a list of what works:
// another API might show a real broker to clients, or give one broker's answer for the whole cluster.
var handlers = map[fastcodec.APIKey]handler{
	fastcodec.Metadata:        (*session).metadata,
	fastcodec.FindCoordinator: (*session).findCoordinator,

	fastcodec.Produce:              (*session).produce,
	fastcodec.Fetch:                (*session).fetch,
	fastcodec.ListOffsets:          (*session).listOffsets,
	fastcodec.OffsetForLeaderEpoch: (*session).offsetForLeaderEpoch,
	fastcodec.DeleteRecords:        (*session).deleteRecords,

	fastcodec.JoinGroup:              (*session).toGroupCoordinator,
	fastcodec.SyncGroup:              (*session).toGroupCoordinator,
	fastcodec.Heartbeat:              (*session).toGroupCoordinator,
	fastcodec.LeaveGroup:             (*session).toGroupCoordinator,
	fastcodec.ConsumerGroupHeartbeat: (*session).toGroupCoordinator,
	fastcodec.OffsetCommit:           (*session).toGroupCoordinator,
	fastcodec.TxnOffsetCommit:        (*session).toGroupCoordinator,
	fastcodec.OffsetFetch:            (*session).toGroupCoordinator,
	fastcodec.OffsetDelete:           (*session).toGroupCoordinator,
	fastcodec.DescribeGroups:         (*session).toGroupCoordinator,
	fastcodec.ConsumerGroupDescribe:  (*session).toGroupCoordinator,
	fastcodec.DeleteGroups:           (*session).toGroupCoordinator,

	fastcodec.InitProducerID:       (*session).toTransactionCoordinator,
	fastcodec.AddPartitionsToTxn:   (*session).toTransactionCoordinator,
	fastcodec.AddOffsetsToTxn:      (*session).toTransactionCoordinator,
	fastcodec.EndTxn:               (*session).toTransactionCoordinator,
	fastcodec.DescribeTransactions: (*session).toTransactionCoordinator,

	// Add only requests that any broker can answer for the whole cluster, and whose responses name no broker.
	fastcodec.CreateTopics:            (*session).toAnyBroker,
	fastcodec.DeleteTopics:            (*session).toAnyBroker,
	fastcodec.CreatePartitions:        (*session).toAnyBroker,
	fastcodec.DescribeConfigs:         (*session).toAnyBroker,
	fastcodec.AlterConfigs:            (*session).toAnyBroker,
	fastcodec.IncrementalAlterConfigs: (*session).toAnyBroker,
}

// offer returns the response to ApiVersions: what the broker, the router and the codec all serve.
//
// If you offer less, keep Fetch, which librdkafka's producer needs. With less than Produce v12, EndTxn v5
// or TxnOffsetCommit v5, show the feature transaction.version as at most 1, or transactions fail.
func offer(broker *apiversions.Response) *apiversions.ResponseData {
	d := new(apiversions.ResponseData)
	broker.CopyTo(d) // with the features, from which producers learn the protocol of transactions
	d.ThrottleTimeMs, d.UnknownTags = 0, nil
	d.APIKeys = nil
	for api := range broker.APIKeys().All() {
		key := api.APIKey()
		lowest, highest, _ := key.Versions()
		if key != fastcodec.APIVersions { // which no broker sees
			lowest, highest = max(lowest, api.MinVersion()), min(highest, api.MaxVersion())
		}
		if lowest <= highest && (key == fastcodec.APIVersions || handlers[key] != nil) {
			d.APIKeys = append(d.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MinVersion: lowest, MaxVersion: highest})
		}
	}
	return d
}

// offers reports whether clients are offered a version of an API.
func (t *topology) offers(key fastcodec.APIKey, version int16) bool {
	return slices.ContainsFunc(t.versions.APIKeys, func(api apiversions.ResponseAPIKeyData) bool {
		return api.APIKey == key && api.MinVersion <= version && version <= api.MaxVersion
	})
}

// apiVersions answers without a broker. From version 5, the request names the node that the client
// expects, and a real broker would answer the virtual one's id with REBOOTSTRAP_REQUIRED for ever.
// To forward the request instead, set its ClusterID to nil and its NodeID to -1.
func (s *session) apiVersions(h fastcodec.RequestHeader, body []byte) error {
	offered := s.topology.versions
	reply, d := h.Reply(), apiversions.NewResponseData()
	d.APIKeys = offered.APIKeys
	if !h.Known() { // the client asks again, at a version from the list
		reply.Version, d.ErrorCode = 0, fastcodec.CodeUnsupportedVersion
		return s.out.Response(reply, &d)
	}
	var req apiversions.Request
	if err := req.Parse(body, h.Version()); err != nil {
		return err
	}
	d.FinalizedFeatures, d.FinalizedFeaturesEpoch = offered.FinalizedFeatures, offered.FinalizedFeaturesEpoch
	if h.Version() >= 4 { // older clients fail at a feature whose lowest version is 0
		d.SupportedFeatures = offered.SupportedFeatures
	}
	return s.out.Response(reply, &d)
}
