package budget

import (
	"testing"
	"testing/synctest"
	"time"
)

// readyIs is a Witness whose client's socket is always ready, or never.
type readyIs bool

func (r readyIs) ClientReady(bool) bool { return bool(r) }
func (readyIs) FollowsPoll(bool) bool   { return false }

// If the socket has bytes or room, the proxy is the one that is late.
func TestOnlyAClientWhoseSocketIsStuckHasTheShortLimit(t *testing.T) {
	for ready, want := range map[readyIs]time.Duration{false: 10 * time.Second, true: 30 * time.Second} {
		for _, request := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				var m Memory
				m.Init(8<<20, 10*time.Second)
				requests, responses := new(Claim), new(Claim)
				m.Join(requests, responses, nil, func(error) {
					requests.keepOnly(nil, nil)
					responses.keepOnly(nil, nil)
				})
				requests.Account.Witness = ready
				if request {
					requests.Input(3<<20, 3<<20)
				} else {
					responses.grow(6<<20, false)
					responses.Enter(Sending)
				}
				began := time.Now()
				waiter, _ := joined(t, &m)
				waiter.grow(6<<20, false)
				if waited := time.Since(began); waited != want {
					t.Errorf("ready %t, request %t: evicted after %v, want %v", ready, request, waited, want)
				}
			})
		}
	}
}

func TestBytesThatAreNotChargedEndNobody(t *testing.T) {
	var m Memory
	m.Init(256<<20, time.Minute)
	for range 300 {
		c, _ := joined(t, &m)
		c.Account.Count(new(Part), 1<<20, 64<<10)
	}
	c, _ := joined(t, &m)
	if stats, _ := m.Stats(); stats.Kept != 300<<20 || c.Account.Capacity() != 1<<10 {
		t.Errorf("%+v, with read buffers of %d bytes", stats, c.Account.Capacity())
	}
}

func TestWorkOfStrangersDelaysNoUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		m.Init(256<<20, 10*time.Second)
		stranger, _ := joined(t, &m)
		stranger.Account.SetStranger(true)
		stranger.BeginWork(100 << 20)
		began := time.Now()
		user, _ := joined(t, &m)
		user.BeginWork(100 << 20)
		if stats, _ := m.Stats(); time.Since(began) > 0 || stats.Work != 200<<20 {
			t.Errorf("after %v: %+v", time.Since(began), stats)
		}
	})
}
