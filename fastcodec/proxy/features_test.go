package proxy

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestTransactionVersionAgreesWithTheOffer(t *testing.T) {
	upTo := func(narrowed fastcodec.APIKey, highest int16) rewrite.Versions {
		return rewrite.Versions{Range: func(key fastcodec.APIKey) (int16, int16, bool) {
			if key == narrowed {
				return 0, highest, highest >= 0
			}
			return key.Versions()
		}}
	}
	hide := func(keys ...fastcodec.APIKey) rewrite.Versions { return rewrite.Versions{Hide: keys} }
	for name, test := range map[string]struct {
		versions     rewrite.Versions
		broker, want int16
	}{
		"Clamp":                  {rewrite.Versions{Clamp: true}, 2, 2},
		"NamesOnly":              {rewrite.Versions{NamesOnly: true}, 2, 2},
		"Produce v12":            {upTo(fastcodec.Produce, 12), 2, 2},
		"Produce v11":            {upTo(fastcodec.Produce, 11), 2, 1},
		"level 0 stays":          {upTo(fastcodec.Produce, 11), 0, 0},
		"a later level":          {upTo(fastcodec.Produce, 11), 3, 1},
		"EndTxn v5":              {upTo(fastcodec.EndTxn, 5), 2, 2},
		"EndTxn v4":              {upTo(fastcodec.EndTxn, 4), 2, 1},
		"TxnOffsetCommit v5":     {upTo(fastcodec.TxnOffsetCommit, 5), 2, 2},
		"TxnOffsetCommit v4":     {upTo(fastcodec.TxnOffsetCommit, 4), 2, 1},
		"no TxnOffsetCommit":     {upTo(fastcodec.TxnOffsetCommit, -1), 2, 1},
		"Fetch v12":              {upTo(fastcodec.Fetch, 12), 2, 2},
		"EndTxn hidden":          {hide(fastcodec.EndTxn), 2, 1},
		"only level 2 can work":  {hide(fastcodec.TxnOffsetCommit, fastcodec.AddPartitionsToTxn), 2, 2},
		"TxnOffsetCommit hidden": {hide(fastcodec.TxnOffsetCommit), 2, 1},
	} {
		offer := apiversions.NewResponseData()
		for key := range fastcodec.APIKeys() {
			lowest, highest, _ := key.Versions()
			offer.APIKeys = append(offer.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MinVersion: lowest, MaxVersion: highest})
		}
		for _, feature := range []string{"transaction.version", "share.version"} {
			offer.SupportedFeatures = append(offer.SupportedFeatures, apiversions.ResponseSupportedFeatureData{Name: []byte(feature), MaxVersion: test.broker})
			offer.FinalizedFeatures = append(offer.FinalizedFeatures, apiversions.ResponseFinalizedFeatureData{Name: []byte(feature), MinVersionLevel: test.broker, MaxVersionLevel: test.broker})
		}
		c := newTrial(t, newProxy(t, Options{Edits: rewrite.Edits{Versions: test.versions}}))
		for version := int16(3); fastcodec.APIVersions.HasVersion(version); version++ {
			c.broker = func(parcel) []byte { return encoded(t, &offer, version) }
			p := c.ask(fastcodec.APIVersions, version, new(apiversions.NewRequestData()))
			var resp apiversions.Response
			p.check(resp.Parse(p.body, version))
			var got []string
			for f := range resp.SupportedFeatures().All() {
				got = append(got, fmt.Sprint(f.MinVersion(), f.MaxVersion()))
			}
			for f := range resp.FinalizedFeatures().All() {
				got = append(got, fmt.Sprint(f.MinVersionLevel(), f.MaxVersionLevel()))
			}
			want := []string{fmt.Sprint(0, test.want), fmt.Sprint(0, test.broker), fmt.Sprint(test.want, test.want), fmt.Sprint(test.broker, test.broker)}
			if !slices.Equal(got, want) {
				t.Errorf("%s, v%d: levels %q, want %q", name, version, got, want)
			}
		}
	}
}
