// Fetch sessions, share sessions and queued requests.

package modeltest

import (
	"fmt"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestDenialEndsAFetchSession(t *testing.T) {
	for _, way := range waysToDeny {
		for _, v := range []int16{12, 15} {
			withCluster(t, fmt.Sprint(way, " v", v), func(t *testing.T, k *cluster) {
				c, idle := k.proxy(k.optionsOf(way))(""), fetch.NewRequestData()
				var resp fetch.Response
				if !c.do(v, fetchPayroll(0, 0), &resp) {
					t.Fatal("no response before the denial")
				}
				k.revoke()
				k.write()
				idle.SessionID, idle.SessionEpoch = resp.SessionID(), 1
				if c.do(v, &idle, nil); c.leaks > 0 {
					t.Error("a Fetch that names no topic reads the denied one")
				}
			})
		}
	}
}

// Kafka decides on a Fetch when it begins to serve it. So one Fetch can outlive a denial.
func TestDenialStopsQueuedFetches(t *testing.T) {
	for _, way := range append([]string{"expiry"}, waysToDeny...) {
		withCluster(t, way, func(t *testing.T, k *cluster) {
			var c *caller
			if way == "expiry" {
				c = k.proxy(withLogin(proxy.Options{}, 5*time.Second))("bob")
			} else {
				c = k.proxy(k.optionsOf(way))("")
			}
			c.do(15, fetchPayroll(-1, 0), nil)
			for i := range int64(20) {
				q := fetchPayroll(-1, i)
				q.MaxWaitMs = 1 << 30
				c.send(15, q)
			}
			time.Sleep(6 * time.Second)
			k.revoke()
			for range 20 {
				k.write()
				c.receive()
			}
			if c.leaks > 0 { // the one that waited has found none
				t.Errorf("%d responses have records that were written after the denial", c.leaks)
			}
		})
	}
}

// shareTricks leave payroll in the broker's session while it is allowed. The next epoch is 1.
var shareTricks = map[string]func(c, other *caller){
	"no trick":           func(c, _ *caller) { c.do(1, shareFetchAt(0, openID, payrollID), nil) },
	"forgets at epoch 0": func(c, _ *caller) { c.do(1, forgettingPayroll(shareFetchAt(0, openID, payrollID)), nil) },
	"forgets at a wrong epoch": func(c, _ *caller) {
		c.do(1, shareFetchAt(0, openID, payrollID), nil)
		c.do(1, forgettingPayroll(shareFetchAt(9)), nil)
	},
	"fails to begin anew": func(c, _ *caller) {
		c.do(1, shareFetchAt(0, openID, payrollID), nil)
		q := shareFetchAt(0, openID)
		q.Topics[0].Partitions[0].AcknowledgementBatches = []sharefetch.RequestAcknowledgementBatchData{{AcknowledgeTypes: []int8{1}}}
		c.do(1, q, nil)
	},
	"second connection": func(c, other *caller) {
		c.do(1, shareFetchAt(0, openID), nil)
		other.do(1, shareFetchAt(0, openID, payrollID), nil)
	},
}

func TestDenialHoldsInAShareSession(t *testing.T) {
	for _, way := range waysToDeny {
		for name, trick := range shareTricks {
			withCluster(t, way+", "+name, func(t *testing.T, k *cluster) {
				dial := k.proxy(k.optionsOf(way))
				c := dial("")
				trick(c, dial(""))
				k.revoke()
				k.write()
				for epoch := range int32(5) {
					c.do(1, shareFetchAt(1+epoch), nil)
				}
				if c.leaks > 0 {
					t.Errorf("%d responses have denied records", c.leaks)
				}
				if k.acquired > 1 { // as a ShareFetch that waits at Kafka can
					t.Errorf("one session has used up %d delivery attempts", k.acquired)
				}
			})
		}
	}
}

func TestDenialKeepsAUserOutOfAnothersShareSession(t *testing.T) {
	for _, way := range []string{"Permit", "Authorize", "RefuseNames", "Refuse"} {
		withCluster(t, way, func(t *testing.T, k *cluster) {
			// They use two replicas.
			eve, bob := k.proxy(withLogin(k.optionsOf(way), 0))("eve"), k.proxy(withLogin(k.optionsOf(way), 0))("bob")
			eve.do(1, shareFetchAt(0, openID), nil)
			bob.do(1, shareFetchAt(0, openID, payrollID), nil)
			k.write()
			if eve.do(1, shareFetchAt(1), nil); eve.leaks > 0 || k.acquired > 0 {
				t.Errorf("eve has read %d records, and used up %d delivery attempts", eve.leaks, k.acquired)
			}
		})
	}
}

// franz-go 1.21 sends ShareAcknowledge on a second connection, which can reach another replica.
func TestMemberCanAcknowledgeOnAnotherConnection(t *testing.T) {
	for _, way := range []string{"Permit", "RefuseNames", "Hide", "prefix", "mask"} {
		withCluster(t, way, func(t *testing.T, k *cluster) {
			k.proxy(withLogin(k.optionsOf(way), 0))("bob").do(1, shareFetchAt(0, payrollID), nil)
			var resp shareacknowledge.Response
			q := shareacknowledge.RequestData{GroupID: []byte("g"), MemberID: []byte("m"), ShareSessionEpoch: 1}
			if !k.proxy(withLogin(k.optionsOf(way), 0))("bob").do(1, &q, &resp) || resp.ErrorCode() != 0 {
				t.Error("the acknowledgement fails")
			}
		})
	}
}

func TestShareConsumerGoesOnWhenADenialEnds(t *testing.T) {
	for _, way := range []string{"Permit", "Authorize", "RefuseNames", "Hide", "Hide in requests"} {
		withCluster(t, way, func(t *testing.T, k *cluster) {
			c := k.proxy(k.optionsOf(way))("")
			c.do(1, shareFetchAt(0, openID, payrollID), nil)
			k.revoke()
			k.write()
			c.do(1, shareFetchAt(1), nil)
			k.revoked.Clear()
			if c.do(1, shareFetchAt(2), nil); c.leaks != 1 || k.acquired != 1 {
				t.Errorf("got %d responses with records from %d delivery attempts, want 1 from 1", c.leaks, k.acquired)
			}
		})
	}
}

// Without a policy, the detours do reach the records.
func TestSessionsReadATopicThatTheyDoNotName(t *testing.T) {
	for name, trick := range shareTricks {
		withCluster(t, name, func(t *testing.T, k *cluster) {
			dial := k.proxy(proxy.Options{})
			c, idle := dial(""), fetch.NewRequestData()
			var resp fetch.Response
			c.do(15, fetchPayroll(0, 0), &resp)
			trick(c, dial(""))
			k.write()
			idle.SessionID, idle.SessionEpoch = resp.SessionID(), 1
			c.do(15, &idle, nil)
			c.do(1, shareFetchAt(1), nil)
			if c.leaks != 2 {
				t.Errorf("%d responses have records, want 2", c.leaks)
			}
		})
	}
}

// A client that is answered at once asks again at once.
func TestRefusedShareConsumerDoesNotSpin(t *testing.T) {
	for _, way := range waysToDeny {
		for _, step := range []int32{0, 1} { // it begins new sessions, or continues one
			withCluster(t, fmt.Sprint(way, ", step ", step), func(t *testing.T, k *cluster) {
				k.revoke()
				c, begun := k.proxy(k.optionsOf(way))(""), time.Now()
				for i := range int32(11) {
					q := shareFetchAt(i*step, payrollID)
					q.MaxWaitMs = 200
					if !c.do(1, q, nil) {
						t.Fatalf("request %d has no response", i)
					}
				}
				if d := time.Since(begun); d != 2*time.Second {
					t.Errorf("11 requests take %v, want 2s", d)
				}
			})
		}
	}
}
