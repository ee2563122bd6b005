package quorum

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// The leader appends a record per period, and each follower fetches it after its own delay.
// When a follower stops, its last Fetch request is still waiting at the leader. As in Kafka,
// answering that request updates the follower's timestamps once more.
func TestRandomQuorumsPassOnlyWithALiveMajority(t *testing.T) {
	const period, commit = 500, 300 // ms; the high watermark follows a record after commit
	synctest.Test(t, func(t *testing.T) {
		passed, dead := 0, 0
		for seed := range uint64(400) {
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(ms ...time.Duration) time.Duration { return ms[random.IntN(len(ms))] * time.Millisecond }
			time.Sleep(time.Duration(random.IntN(period)) * time.Millisecond)
			voters, live := 1+random.Int32N(7), int32(0)
			delays, stopped := make([]int64, voters), make([]int64, voters)
			var without []int32
			for i := range voters {
				delays[i] = random.Int64N(commit)
				if i > 0 && random.IntN(3) == 0 {
					stopped[i] = clock() - pick(0, 1, 50, 400, 1900, 8000).Milliseconds()
				}
				if random.IntN(5) == 0 {
					without = append(without, i+1)
				} else if stopped[i] == 0 {
					live++
				}
			}
			c := cluster(nodes{"a:1": node(voters, func(p *partition) {
				now := clock()
				p.CurrentVoters[0].LogEndOffset, p.HighWatermark = now/period, (now-commit)/period
				for i := int32(1); i < voters; i++ {
					r, ran := &p.CurrentVoters[i], now
					if stopped[i] != 0 {
						ran = stopped[i]
					}
					r.LogEndOffset = (ran - delays[i]) / period
					appended := r.LogEndOffset * period
					r.LastCaughtUpTimestamp = appended + delays[i]
					if now >= appended+commit {
						r.LastCaughtUpTimestamp = appended + commit
					}
					r.LastFetchTimestamp = r.LastCaughtUpTimestamp
					if now >= appended+period && ran >= appended+commit {
						r.LastFetchTimestamp = appended + period
					}
				}
			})}, "a:1")
			c.MaxAge, c.Timeout = pick(1, 300, 2000, 3000, 10000, 3600000), pick(1, 50, 200, 700, 1500, 4000)
			begun := time.Now()
			s, err := c.Check(t.Context(), without)
			majority, patient := live > voters/2, c.MaxAge >= FetchTimeout && c.Timeout > time.Second
			if took := time.Since(begun); err == nil && !majority || err != nil && majority && patient || took > c.Timeout {
				t.Errorf("seed %d: %d of %d voters live, max age %v, timeout %v: error %v after %v", seed, live, voters, c.MaxAge, c.Timeout, err, took)
			}
			for i, r := range s.Voters {
				if runs := stopped[i] == 0; r.CaughtUp && !runs || !r.CaughtUp && runs && patient {
					t.Errorf("seed %d: voter %d runs: %v, is shown as caught up: %v", seed, r.ID, runs, r.CaughtUp)
				}
			}
			if err == nil {
				passed++
			} else if !majority {
				dead++
			}
		}
		if passed < 100 || dead < 100 {
			t.Errorf("only %d checks passed and %d had no majority", passed, dead)
		}
	})
}

func TestVoterThatStopsAfterItsConfirmationDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := clock()
		c := cluster(nodes{"a:1": node(3, func(p *partition) {
			p.CurrentVoters[1].LastCaughtUpTimestamp = min(clock(), begun+200)
			p.CurrentVoters[1].LastFetchTimestamp = min(clock(), begun+700)
			if clock() < begun+5000 {
				p.CurrentVoters[2].LastCaughtUpTimestamp = begun - 50
			}
		})}, "a:1")
		c.MaxAge, c.Timeout = time.Minute, 8*time.Second
		if _, err := c.Check(t.Context(), []int32{1}); err == nil {
			t.Error("two voters that never ran together are a majority")
		}
	})
}

func TestRunningReplicasCountWithinMaxAgeAndAStoppedObserverDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := clock()
		c := cluster(nodes{"a:1": node(2, func(p *partition) {
			p.CurrentVoters[1].LastCaughtUpTimestamp = clock() - 3000
			p.Observers[0].LastFetchTimestamp, p.Observers[0].LastCaughtUpTimestamp = begun, begun
		})}, "a:1")
		c.MaxAge, c.Timeout = time.Minute, time.Second
		if s, err := c.Check(t.Context(), nil); err != nil || s.Observers[0].CaughtUp || !s.Observers[0].Unconfirmed {
			t.Errorf("%+v, error %v", s, err)
		}
	})
}

// A leader knows nothing of its followers until they fetch from it.
func TestCheckGivesTheFollowersOfANewLeaderTimeToFetch(t *testing.T) {
	for _, tt := range []struct {
		name             string
		elected, fetched time.Duration
		without          []int32
		within           time.Duration
		want             string
	}{
		{"just elected", 0, time.Second, nil, 1300 * time.Millisecond, ""},
		{"elected during the check", 6 * time.Second, 7 * time.Second, nil, 7300 * time.Millisecond, ""},
		{"the follower that counts is late", 0, time.Second, []int32{2}, 1300 * time.Millisecond, ""},
		{"it never fetches", 0, time.Hour, []int32{2}, 2100 * time.Millisecond, "no majority: 1 of 3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			c := cluster(nodes{"a:1": node(3, func(p *partition) {
				if time.Since(begun) < tt.elected {
					*p = partition{ErrorCode: fastcodec.CodeNotLeaderOrFollower}
				} else if time.Since(begun) < tt.fetched {
					for i := 1 + len(tt.without); i < 3; i++ {
						r := &p.CurrentVoters[i]
						r.LogEndOffset, r.LastFetchTimestamp, r.LastCaughtUpTimestamp = -1, -1, -1
					}
				}
			})}, "a:1")
			c.Timeout = 10 * time.Second
			_, err := c.Check(t.Context(), tt.without)
			checkError(t, tt.name, err, tt.want)
			if time.Since(begun) > tt.within {
				t.Errorf("%s: took %v, want at most %v", tt.name, time.Since(begun), tt.within)
			}
		})
	}
}
