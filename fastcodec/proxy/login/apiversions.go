package login

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// listLoginAPIs adds the two APIs of a login to an ApiVersions response that lacks them, such as that of
// a mock broker. Without them, clients give up, or send their password without a handshake.
func listLoginAPIs(r *proxy.Response) {
	var view apiversions.Response
	if r.Parse(&view) != nil || view.ErrorCode() != 0 {
		return
	}
	var resp apiversions.ResponseData
	view.CopyTo(&resp)
	listed := len(resp.APIKeys)
	for _, key := range []fastcodec.APIKey{fastcodec.SaslHandshake, fastcodec.SaslAuthenticate} {
		if !slices.ContainsFunc(resp.APIKeys, func(api apiversions.ResponseAPIKeyData) bool { return api.APIKey == key }) {
			lowest, highest, _ := key.Versions()
			resp.APIKeys = append(resp.APIKeys, apiversions.ResponseAPIKeyData{APIKey: key, MinVersion: lowest, MaxVersion: highest})
		}
	}
	if len(resp.APIKeys) > listed {
		r.Replace(&resp)
	}
}
