// The same rights as ACLs on a broker and as a function of proxy.Permit.

package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/verdicts"
)

// moreRequests add to the recorded ones: mixed names, and AuthorizedOperations. Nobody has an ACL
// for names that begin with "q.".
var moreRequests = []verdicts.Request{
	{API: "Metadata", Case: "mixed", Body: []byte(`{"topics":[{"name":"p.topic"},{"name":"q.topic"},{"name":"p.new"}]}`)},
	{API: "Metadata", Case: "operations", Body: []byte(`{"topics":[{"name":"p.topic"}],"includeTopicAuthorizedOperations":true,"includeClusterAuthorizedOperations":true}`)},
	{API: "DescribeCluster", Case: "operations", Body: []byte(`{"includeClusterAuthorizedOperations":true}`)},
	{API: "DescribeGroups", Case: "operations", Body: []byte(`{"groups":["p.group","q.group"],"includeAuthorizedOperations":true}`)},
	{API: "ConsumerGroupDescribe", Case: "operations", Body: []byte(`{"groupIds":["p.groupC","q.group"],"includeAuthorizedOperations":true}`)},
	{API: "OffsetFetch", Case: "by id", Version: 10, Body: []byte(`{"groups":[{"groupId":"p.group","topics":[{"topicId":"` + inJSON(verdicts.TopicID) + `","partitionIndexes":[0]}]}]}`)},
	{API: "OffsetFetch", Case: "all by id", Version: 10, Body: []byte(`{"groups":[{"groupId":"p.group","topics":null}]}`)},
	{API: "AddPartitionsToTxn", Case: "to v3", Body: []byte(`{"v3AndBelowTransactionalId":"p.txn","v3AndBelowTopics":[{"name":"q.topic","partitions":[0]},{"name":"p.topic","partitions":[0]}]}`)},
	{API: "ListOffsets", Case: "mixed", Body: []byte(`{"replicaId":-1,"topics":[{"name":"q.topic","partitions":[{}]},{"name":"p.topic","partitions":[{}]}]}`)},
}

// moreACLs returns users with rights on the cluster, on groups only, and to create some topics.
func moreACLs() []verdicts.ACL {
	acls := []verdicts.ACL{
		{User: "nobody", Resource: fastcodec.ACLResourceTopic, Operation: fastcodec.ACLOperationRead}, // this broker allows what has no ACL
		{User: "nobody", Resource: fastcodec.ACLResourceGroup, Operation: fastcodec.ACLOperationRead},
		{User: "groups", Prefix: "p.", Resource: fastcodec.ACLResourceGroup, Operation: fastcodec.ACLOperationAll},
		{User: "some", Prefix: "p.", Resource: fastcodec.ACLResourceTopic, Operation: fastcodec.ACLOperationDescribe},
		{User: "some", Prefix: "p.new", Resource: fastcodec.ACLResourceTopic, Operation: fastcodec.ACLOperationCreate},
	}
	for operation := int8(fastcodec.ACLOperationCreate); operation <= fastcodec.ACLOperationIdempotentWrite; operation++ {
		acls = append(acls, verdicts.ACL{User: "cluster-" + kmsg.ACLOperation(operation).String(), Resource: fastcodec.ACLResourceCluster, Operation: operation})
	}
	return acls
}

// comparison sends each request to the broker as a user, and to a proxy that has that user's rights.
type comparison struct {
	*interop
	admin    *kadm.Client
	acls     []verdicts.ACL
	requests [][]verdicts.Request // each in its recorded versions
	topicID  fastcodec.UUID

	created         []string // what was asked, by the number in the new topic's name
	equal, stricter int
	refusalsByID    map[fastcodec.APIKey]bool // the APIs whose refusals were compared in all fields
	differences     []error
}

func (x *interop) rights() (err error) {
	begun := time.Now()
	acls, recorded, err := verdicts.Load()
	if err != nil {
		return err
	}
	c := &comparison{interop: x, acls: append(acls, moreACLs()...), refusalsByID: map[fastcodec.APIKey]bool{}}
	for _, r := range slices.Concat(recorded, moreRequests, requestsByID) {
		if last := len(c.requests) - 1; last >= 0 && c.requests[last][0].API == r.API && c.requests[last][0].Case == r.Case {
			c.requests[last] = append(c.requests[last], r)
		} else {
			c.requests = append(c.requests, []verdicts.Request{r})
		}
	}
	direct, err := kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer direct.Close()
	c.admin = kadm.NewClient(direct)
	defer func() {
		_, deleteErr := c.admin.DeleteACLs(x.ctx, kadm.NewACLs().AnyResource().Allow().AllowHosts().Operations().ResourcePatternType(kadm.ACLPatternAny))
		err = errors.Join(err, deleteErr)
	}()
	if err := c.setUp(direct); err != nil {
		return err
	}
	// The clients come first, since they make the broker start its coordinators.
	granted := make(chan error, 1)
	go func() { granted <- x.grants() }()
	if err := errors.Join(x.leastRights(c.admin), <-granted); err != nil {
		return err
	}
	users := []string{"full", "none"} // the first one creates the groups
	for _, acl := range c.acls {
		if !slices.Contains(users, acl.User) {
			users = append(users, acl.User)
		}
	}
	for _, user := range users {
		if err := c.compareAs(user); err != nil {
			return fmt.Errorf("as %s: %w", user, err)
		}
	}
	if err := errors.Join(append(c.differences, until(x.ctx, "the same topics are created", c.sameTopics))...); err != nil {
		return err
	}
	fmt.Printf("rights: the refusals of %d APIs that take topic ids equal the broker's in all fields\n", len(c.refusalsByID))
	fmt.Printf("rights: %d users, %d verdicts of Permit equal the broker's, %d are stricter, %.0f s\n", len(users), c.equal, c.stricter, time.Since(begun).Seconds())
	return nil
}

// setUp creates the ACLs, then the topics. A broker that knows the topics knows the ACLs.
func (c *comparison) setUp(direct *kgo.Client) error {
	req := kmsg.NewCreateACLsRequest()
	for _, acl := range c.acls {
		name, pattern := acl.Prefix, kmsg.ACLResourcePatternTypePrefixed
		if name == "" {
			name, pattern = "*", kmsg.ACLResourcePatternTypeLiteral
		}
		if acl.Resource == fastcodec.ACLResourceCluster {
			name = "kafka-cluster"
		}
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceType(acl.Resource), ResourceName: name,
			ResourcePatternType: pattern, Principal: "User:" + acl.User, Host: "*", Operation: kmsg.ACLOperation(acl.Operation), PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	if _, err := req.RequestWith(c.ctx, direct); err != nil {
		return err
	}
	topics, err := c.admin.CreateTopics(c.ctx, 1, 1, nil, "p.topic", "q.topic")
	if err != nil {
		return err
	}
	if err := awaitLeaders(c.ctx, c.admin, 1, "p.topic", "q.topic"); err != nil {
		return err
	}
	id := topics["p.topic"].ID
	c.topicID, _ = fastcodec.ConsumeUUID(id[:])
	return direct.ProduceSync(c.ctx, &kgo.Record{Topic: "p.topic"}).FirstErr()
}

// offerOffsetsByID lets the client send OffsetFetch v10, which the proxy serves but doesn't offer.
func offerOffsetsByID(r *proxy.Response) {
	var view apiversions.Response
	if r.Parse(&view) != nil {
		return
	}
	var data apiversions.ResponseData
	view.CopyTo(&data)
	for i, api := range data.APIKeys {
		if api.APIKey == fastcodec.OffsetFetch {
			data.APIKeys[i].MaxVersion = 10
		}
	}
	r.Replace(&data)
}

func (c *comparison) compareAs(user string) error {
	h := proxy.Chain(proxy.Permit(func(_ *proxy.Session, a layout.Action) bool { return verdicts.Allows(c.acls, user, a) }))
	h.HandleResponse(fastcodec.APIVersions, offerOffsetsByID)
	s, err := c.startServer(proxy.Options{FetchEndpoints: true, Handler: h})
	if err != nil {
		return err
	}
	defer s.Close()
	broker, err := client.Dial(c.ctx, c.cluster.addresses(securePort)[0], client.Options{SASL: client.OAuthBearer(func(context.Context) (string, error) {
		encode := base64.RawURLEncoding.EncodeToString
		return encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, user, time.Now().Unix()+3600)) + ".", nil
	}, nil)})
	if err != nil {
		return err
	}
	defer broker.Close()
	permit, err := client.Dial(c.ctx, s.Addr().String(), client.Options{})
	if err != nil {
		return err
	}
	defer permit.Close()
	for _, forms := range c.requests {
		r := forms[0]
		if r.Case == deletesByID && user != "none" {
			continue
		}
		m, err := layout.Named(r.API+"Request", r.Version)
		if err != nil {
			return err
		}
		key, _ := m.Key()
		version, highest, ok := permit.Versions(key)
		if !ok {
			return fmt.Errorf("%v isn't served", key)
		}
		if r.Case != "" || key == fastcodec.Produce { // whose versions 0 to 2 are only advertised
			version = max(version, r.Version)
		}
		if r.Case == "to v3" { // later it would be empty, and the broker never answers that
			highest = 3
		}
		for ; version <= highest; version++ {
			what := fmt.Sprintf("%v v%d %s, as %s", key, version, r.Case, user)
			var want, got string
			for range 2 { // a member of a group can expire between the two requests
				var wantErr error
				want, wantErr = c.verdict(broker, "kafka", forms, key, version)
				got, err = c.verdict(permit, "permit", forms, key, version)
				if err := errors.Join(wantErr, err); err != nil {
					return fmt.Errorf("%s: %w", what, err)
				}
				if got == want || !strings.HasSuffix(r.API, "GroupDescribe") {
					break
				}
			}
			switch c.created = append(c.created, what); {
			case got == want:
				c.equal++
			case isStricter(r, user, got):
				c.stricter++
			default:
				c.differences = append(c.differences, fmt.Errorf("%s: Permit %s, Kafka %s", what, got, want))
			}
		}
	}
	if user == "none" {
		return c.checkRefusalsByID(permit)
	}
	return nil
}

// onClusterOnly lists by user the APIs in which Kafka takes a right on the cluster for one on the topic.
var onClusterOnly = map[string][]string{
	"cluster-CREATE":         {"CreateTopics"},
	"cluster-DELETE":         {"DeleteTopics"},
	"cluster-CLUSTER_ACTION": {"Fetch", "OffsetForLeaderEpoch"},
}

// isStricter reports whether a verdict is one of the refusals that the comment of proxy.Permit lists.
func isStricter(r verdicts.Request, user, got string) bool {
	onTopics := r.Case == "regular expression" || r.Case == "missing internal topic" || user == "groups" && strings.HasSuffix(r.API, "GroupDescribe") ||
		slices.Contains(onClusterOnly[user], r.API)
	return strings.HasPrefix(got, "[65]") || strings.HasPrefix(got, "[29") && onTopics
}

// shown matches what a response reveals, of the things that don't change during the comparison.
var shown = regexp.MustCompile(`"([pq]\.topic|p\.group|p\.txn)"|[aA]uthorizedOperations":\d+|ErrorCode":55`)

// groupSuffixes give each type of group its own name, the one that the other requests describe.
var groupSuffixes = map[fastcodec.APIKey]string{fastcodec.ConsumerGroupHeartbeat: "C", fastcodec.ShareGroupHeartbeat: "S", fastcodec.StreamsGroupHeartbeat: "R"}

// preceding has the requests that others depend on.
var preceding = map[fastcodec.APIKey]fastcodec.APIKey{fastcodec.ShareAcknowledge: fastcodec.ShareFetch, fastcodec.DeleteACLs: fastcodec.CreateACLs}

// verdict sends a request, and returns the codes of failed authorization and what the response shows.
// For a refused request with topic ids, that is all its fields.
func (c *comparison) verdict(conn *client.Conn, side string, forms []verdicts.Request, key fastcodec.APIKey, version int16) (string, error) {
	first, ok := preceding[key]
	if forms[0].Case == acknowledges {
		first, ok = key, true
	}
	if ok {
		i := slices.IndexFunc(c.requests, func(r []verdicts.Request) bool { return r[0].API == first.String() })
		if _, err := c.verdict(conn, side, c.requests[i], first, version); err != nil {
			return "", err
		}
	}
	if key == fastcodec.DeleteTopics {
		if _, err := c.admin.CreateTopics(c.ctx, 1, 1, nil, "p.doomed"); err != nil {
			return "", err
		}
	}
	fresh, group := fmt.Sprintf("p.new-%s-%d", side, len(c.created)), "p.group"+groupSuffixes[key]
	if key == fastcodec.DeleteGroups || forms[0].Case == "missing internal topic" || forms[0].Case == "regular expression" {
		group = fresh
	}
	names := strings.NewReplacer(inJSON(verdicts.TopicID), inJSON(c.topicID), "p.new", fresh, `"p.group"`, `"`+group+`"`,
		"group.version", "none")
	var objects []json.RawMessage
	for _, r := range forms {
		objects = append(objects, []byte(names.Replace(string(r.Body))))
	}
	request, _ := layout.For(key, false, version)
	body, err := verdicts.Body(request, objects...)
	if err != nil {
		return "", err
	}
	frame, err := conn.DoFrame(c.ctx, version, rawRequest{(*fastcodec.Raw)(&body), key})
	if err != nil {
		return "", fmt.Errorf("%s: %w", side, err)
	}
	if _, body, err = fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], key, version); err != nil {
		return "", err
	}
	response, _ := layout.For(key, true, version)
	codes, err := verdicts.Denials(response, body)
	text, _, jsonErr := response.AppendJSON(nil, body)
	if len(codes) > 0 && comparesFields(forms[0], key, version) {
		c.refusalsByID[key] = true
		text = bytes.ReplaceAll(text, []byte(fresh), []byte("p.new"))
		if side == "kafka" && (key == fastcodec.ShareFetch || key == fastcodec.ShareAcknowledge) {
			// Kafka leaves the defaults here. The proxy names no leader, whatever the error code.
			text = bytes.ReplaceAll(text, []byte(`{"leaderId":0,"leaderEpoch":0}`), []byte(`{"leaderId":-1,"leaderEpoch":-1}`))
		}
		return fmt.Sprintf("%v %s", codes, incidental.ReplaceAll(text, nil)), errors.Join(err, jsonErr)
	}
	if key == fastcodec.ShareFetch { // it lists an allowed partition only if that is ready in time
		text = nil
	}
	all := shown.FindAll(bytes.ReplaceAll(text, []byte(inJSON(c.topicID)), []byte("p.topic")), -1)
	slices.SortFunc(all, bytes.Compare)
	return fmt.Sprintf("%v %s", codes, slices.CompactFunc(all, bytes.Equal)), errors.Join(err, jsonErr)
}

type rawRequest struct {
	*fastcodec.Raw
	key fastcodec.APIKey
}

func (r rawRequest) APIKey() fastcodec.APIKey { return r.key }

// sameTopics reports whether each request has created its topic on both ways, or on neither.
func (c *comparison) sameTopics(ctx context.Context) (bool, error) {
	topics, err := c.admin.ListTopics(ctx)
	some := false
	for i, what := range c.created {
		kafka, permit := topics.Has(fmt.Sprint("p.new-kafka-", i)), topics.Has(fmt.Sprint("p.new-permit-", i))
		some = some || kafka
		if kafka != permit {
			err = errors.Join(err, fmt.Errorf("%s: created by Kafka: %t, through Permit: %t", what, kafka, permit))
		}
	}
	return some && err == nil, err
}
