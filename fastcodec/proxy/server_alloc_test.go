package proxy

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// proxyOfServer returns the Proxy of a Server that isn't started, so that no discovery allocates meanwhile.
func proxyOfServer(t *testing.T, o ServerOptions) *Proxy {
	if testenv.Race || life.Debug {
		t.Skip("the race detector empties pools at random, and kafkawiredebug allocates")
	}
	o.Listen, o.Bootstrap, o.ListenFunc = "127.0.0.1:0", []string{"seed.test:1"}, listenAnywhere
	o.Logger = slog.New(slog.DiscardHandler)
	s, err := NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s.proxy
}

// repeatFrames passes frames through a Session again and again. It returns the allocations of five
// rounds, and what the client gets in one.
func repeatFrames(t *testing.T, p *Proxy, frames ...said) (allocations int, got []byte) {
	s := &Session{proxy: p}
	allocations = testenv.Allocations(5, func() {
		got = got[:0]
		for _, f := range frames {
			for in := f.frame; len(in) > 0; {
				var next step
				if f.response {
					next = s.fromBroker(in)
					got = append(append(got, next.send...), next.then...)
				} else {
					next = s.fromClient(in)
				}
				if next.err != nil || next.taken == 0 {
					t.Errorf("%v v%d: no progress: %v", f.key, f.version, next.err)
					return
				}
				in = in[next.taken:]
			}
			s.requests.Trim()
			s.responses.Trim()
		}
	})
	return allocations, got
}

func TestServerAllocatesNothingForRecordedAPIs(t *testing.T) {
	p := proxyOfServer(t, ServerOptions{Options: Options{FetchEndpoints: true}, Controllers: PortRange{1, 50}})
	counted := map[fastcodec.APIKey]bool{}
	for _, talk := range conversations(t) {
		asked := map[string]said{} // by correlation id
		for _, f := range talk {
			if lowest, highest, ok := p.offered(f.key); !ok || f.version < lowest || f.version > highest {
				continue
			}
			if !f.response {
				asked[string(f.frame[8:12])] = f
			} else if request, ok := asked[string(f.frame[4:8])]; ok {
				counted[f.key] = true
				if n, _ := repeatFrames(t, p, request, f); n > 0 {
					t.Errorf("%v v%d: %d allocations", f.key, f.version, n)
				}
			}
		}
	}
	if len(counted) < 60 {
		t.Errorf("only %d APIs were counted", len(counted))
	}
}

// addressExchanges returns requests and responses of all versions of the APIs that a Server writes anew.
// Each host begins with "Inner" or "fd00", and is too long to be converted on the stack.
func addressExchanges(t *testing.T) (frames []said) {
	add := func(lowest int16, req, resp fastcodec.Appender) {
		key := req.APIKey()
		for version := lowest; key.HasVersion(version); version++ {
			request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: version}, req)
			if err != nil {
				t.Fatal(err)
			}
			response, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: key, Version: version}, resp)
			if err != nil {
				t.Fatal(err)
			}
			frames = append(frames, said{false, key, version, request}, said{true, key, version, response})
		}
	}
	quorum, configs := describequorum.NewResponseData(), describeconfigs.NewResponseData()
	brokers, controllers := describecluster.NewResponseData(), describecluster.NewResponseData()
	controllers.EndpointType = 2
	quorum.AddPartition([]byte("__cluster_metadata"), 0).CurrentVoters = make([]describequorum.ResponseReplicaStateData, 9)
	add(0, new(describequorum.NewRequestData()), &quorum)
	for node := range int32(9) {
		host := fmt.Appendf(nil, "Inner-%d.controllers.kafka.svc.cluster.test.", node)
		quorum.Nodes = append(quorum.Nodes, describequorum.ResponseNodeData{NodeID: node, Listeners: []describequorum.ResponseListenerData{
			{Name: bytes.Repeat([]byte("RAFT"), 10), Host: host, Port: 1},
			{Name: []byte("TLS"), Host: fmt.Appendf(nil, "fd00:0000:0000:0000:0000:0000:0000:000%d", node), Port: 2},
		}})
		controllers.Brokers = append(controllers.Brokers, describecluster.ResponseBrokerData{BrokerID: node, Host: host, Port: 1})
		brokers.Brokers = append(brokers.Brokers, describecluster.ResponseBrokerData{BrokerID: node, Host: host, Port: 3})
	}
	add(2, new(describequorum.NewRequestData()), &quorum)
	add(0, new(describecluster.NewRequestData()), &brokers)
	add(1, new(describecluster.NewRequestData()), &controllers)

	config := describeconfigs.NewResponseConfigData()
	config.Name, config.Value = []byte("confluent.metrics.reporter.bootstrap.servers"), []byte("of a topic")
	configs.Results = append(configs.Results, describeconfigs.ResponseResultData{ResourceType: 2, ResourceName: []byte("a.t"), Configs: []describeconfigs.ResponseConfigData{config}})
	add(0, new(describeconfigs.NewRequestData()), &configs)
	config.Value = brokers.Brokers[0].Host
	config.Synonyms = []describeconfigs.ResponseSynonymData{{Name: config.Name, Value: config.Value}}
	configs.Results = append(configs.Results, describeconfigs.ResponseResultData{ResourceType: 4, ResourceName: []byte("1"), Configs: []describeconfigs.ResponseConfigData{config}})
	add(0, new(describeconfigs.NewRequestData()), &configs)
	return frames
}

func TestServerHidesKnownAddressesWithoutAllocating(t *testing.T) {
	tenant := func(*Session) (rewrite.Edits, error) { return rewrite.Edits{Topics: rewrite.Prefix("a.")}, nil }
	for name, c := range map[string]struct {
		o     ServerOptions
		hosts int // per node: 3 versions list brokers, 2 list controllers, and DescribeQuorum has 2 listeners
	}{
		"defaults":          {ServerOptions{}, 3},
		"controllers":       {ServerOptions{Controllers: PortRange{1, 50}}, 7},
		"ids":               {ServerOptions{Controllers: PortRange{1, 50}, BrokerOffset: 100, ClusterID: "other"}, 7},
		"edits of a client": {ServerOptions{Options: Options{EditsFor: tenant}}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.Advertise = strings.Repeat("public.", 20) + "test"
			n, got := repeatFrames(t, proxyOfServer(t, c.o), addressExchanges(t)...)
			if n > 0 {
				t.Errorf("%d allocations", n)
			}
			count := func(text string) int { return bytes.Count(got, []byte(text)) }
			if inner, public := count("Inner")+count("fd00"), count(c.o.Advertise); inner > 0 || public != 9*c.hosts {
				t.Errorf("the client got %d inner and %d public hosts, want 0 and %d", inner, public, 9*c.hosts)
			}
			if count("of a topic") == 0 || c.o.EditsFor != nil && count("a.t") > 0 {
				t.Error("a topic's config is hidden, or its name isn't edited")
			}
		})
	}
}

func TestSmallResponsesDoNotKeepTheMemoryOfALargeOne(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a sync.Pool has a part for each processor
	p := proxyOfServer(t, ServerOptions{})
	const key, version = fastcodec.DescribeConfigs, 4
	request, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: version}, new(describeconfigs.NewRequestData()))
	if err != nil {
		t.Fatal(err)
	}
	heapAfter := func(counts ...int) int64 {
		for _, count := range counts {
			configs := slices.Repeat([]describeconfigs.ResponseConfigData{{Name: []byte("listeners")}}, count)
			data := describeconfigs.ResponseData{Results: []describeconfigs.ResponseResultData{{ResourceType: 4, Configs: configs}}}
			response, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: key, Version: version}, &data)
			if err != nil {
				t.Fatal(err)
			}
			repeatFrames(t, p, said{false, key, version, request}, said{true, key, version, response})
			runtime.GC()
		}
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heapAfter(1, 1, 1)
	if n := heapAfter(100_000, 1, 1, 1) - before; n > 10<<20 {
		t.Errorf("%d bytes are kept", n)
	}
}
