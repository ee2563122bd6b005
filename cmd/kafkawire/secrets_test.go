package main

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

const (
	canary    = "pw-canary"
	starsNote = "Stars stand for bytes that may be secret. kafkawire json"
)

var pageBytes = regexp.MustCompile(`"bytes":"([^"]*)"`)

// framed returns a request or response with a body in JSON. $CANARY in it is canary in base64.
func framed(t *testing.T, key fastcodec.APIKey, kind string, version int, body string) string {
	t.Helper()
	header := `{"correlationId":7}`
	if kind == "request" {
		header = fmt.Sprintf(`{"requestApiKey":%d,"requestApiVersion":%d,"correlationId":7,"clientId":"a"}`, key, version)
	}
	body = strings.ReplaceAll(body, "$CANARY", base64.StdEncoding.EncodeToString([]byte(canary)))
	line := fmt.Sprintf(`{"api":%d,"kind":%q,"version":%d,"header":%s,"body":%s}`, key, kind, version, header, body)
	return string(conform.Unhex(strings.TrimSpace(succeed(t, line, "encode", "-"))))
}

// shownText returns a tree or page, and the bytes that a page has in base64.
func shownText(t *testing.T, out string) string {
	t.Helper()
	for _, match := range pageBytes.FindAllStringSubmatch(out, -1) {
		data, err := base64.StdEncoding.DecodeString(match[1])
		succeeds(t, err)
		out += string(data)
	}
	return out
}

// passwordBatch returns a batch with a ConfigRecord of a version, which sets a broker's password.
func passwordBatch(t *testing.T, codec records.Codec, version byte) []byte {
	t.Helper()
	const configRecord = "\x04\x021\x11ssl.key.password\x0a" + canary + "\x00"
	h := records.NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	var b records.Builder
	b.Begin(h)
	b.Append(0, nil, append([]byte{1, 4, version}, configRecord...))
	batch, err := b.Finish()
	succeeds(t, err)
	return batch
}

// metadataFetch returns a capture line with records of the metadata log.
func metadataFetch(t *testing.T, version int16, batch []byte) string {
	t.Helper()
	resp := fetch.NewResponseData()
	resp.AddPartition([]byte("__cluster_metadata"), fastcodec.UUID{Lo: 1}, 0).Records = batch
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: version}, &resp)
	succeeds(t, err)
	return fmt.Sprintf(`{"conn":0,"seq":0,"dir":"s2c","t":1,"key":1,"version":%d,"frame":"%x"}`, version, frame)
}

func configChange(t *testing.T, resourceType int, name, value string) string {
	return framed(t, fastcodec.IncrementalAlterConfigs, "request", 0, fmt.Sprintf(
		`{"resources":[{"resourceType":%d,"resourceName":"1","configs":[{"name":%q,"configOperation":0,"value":%q}]}],"validateOnly":false}`, resourceType, name, value))
}

func TestTreesAndPagesHideSecretsAndSaySo(t *testing.T) {
	login := framed(t, fastcodec.SaslAuthenticate, "request", 1, `{"authBytes":"$CANARY"}`)
	const version, length = 7, 18 // the offsets of the last bytes of these fields
	changed := func(at int, to byte) string { return login[:at] + string([]byte{to}) + login[at+1:] }
	token := framed(t, fastcodec.CreateDelegationToken, "response", 1, `{"errorCode":0,"principalType":"User","principalName":"ann",
		"issueTimestampMs":1,"expiryTimestampMs":2,"maxTimestampMs":3,"tokenId":"id","hmac":"$CANARY","throttleTimeMs":0}`)
	handshake := framed(t, fastcodec.SaslHandshake, "request", 0, `{"mechanism":"PLAIN"}`) +
		framed(t, fastcodec.SaslHandshake, "response", 0, `{"errorCode":0,"mechanisms":["PLAIN"]}`)
	bare := handshake + string(frameOf("\x00ann\x00"+canary))
	batch := passwordBatch(t, records.None, 0)
	plain := metadataFetch(t, 12, batch)
	piece := framed(t, fastcodec.FetchSnapshot, "response", 0, `{"throttleTimeMs":0,"errorCode":0,"topics":[{"name":"__cluster_metadata",
		"partitions":[{"index":0,"errorCode":0,"snapshotId":{"endOffset":1,"epoch":1},"size":99,"position":9,"unalignedRecords":"$CANARY"}]}]}`)
	for name, input := range map[string]string{
		"a login":                        login,
		"a cut login":                    login[:len(login)-1],
		"a login of an unknown version":  changed(version, 9),
		"a login with too low a length":  changed(length, 0),
		"a login with too high a length": changed(length, 99),
		"the second frame":               string(conform.Unhex(metadataV6Request)) + login,
		"a token without a header":       bare,
		"a guessed response":             token,
		"a cut response, in any reading": token[:len(token)-5],
		"a broker's config":              configChange(t, 4, "listener.name.x.ssl.key.password", canary),
		"a config of an unknown type":    configChange(t, 64, "key", canary),
		"a SCRAM credential": framed(t, fastcodec.AlterUserScramCredentials, "request", 0,
			`{"deletions":[],"upsertions":[{"name":"ann","mechanism":1,"iterations":4096,"salt":"$CANARY","saltedPassword":"$CANARY"}]}`),
		"an Envelope":                 framed(t, fastcodec.Envelope, "request", 0, `{"requestData":"$CANARY","requestPrincipal":null,"clientHostAddress":""}`),
		"the metadata log":            plain,
		"the compressed metadata log": metadataFetch(t, 12, passwordBatch(t, records.Snappy, 0)),
		"the metadata log by its id":  metadataFetch(t, 13, batch),
		"an incomplete batch of it":   metadataFetch(t, 13, batch[:len(batch)-1]),
		"a broken batch of it":        metadataFetch(t, 12, slices.Concat(batch[:16], []byte{7}, batch[17:])),
		"a cut frame with it":         strings.Replace(plain, `0000000000"}`, `"}`, 1),
		"a record of a later version": metadataFetch(t, 12, passwordBatch(t, records.None, 9)),
		"the same, compressed":        metadataFetch(t, 12, passwordBatch(t, records.Snappy, 9)),
		"a piece of a snapshot":       piece,
		"a token alone":               string(frameOf("\x00ann\x00" + canary)),
		"a token in a capture line":   fmt.Sprintf(`{"conn":0,"seq":2,"dir":"c2s","t":1,"key":97,"version":28270,"frame":"%x"}`, frameOf("\x00ann\x00"+canary)),
		"a bare OAUTHBEARER token":    string(frameOf("n,,\x01auth=Bearer " + canary + "\x01\x01")),
		"a bare SCRAM proof":          string(frameOf("c=biws,r=abc,p=" + canary)),
		"a bare Kerberos token":       string(frameOf("\x60\x82\x02\x00\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00" + canary)),
	} {
		for _, command := range []string{"explain", "page"} {
			_, out, stderr := kafkawire(input, command, "-")
			shown := shownText(t, out) + stderr
			if part := canary[1:8]; strings.Contains(shown, part) || strings.Contains(shown, hex.EncodeToString([]byte(part))) {
				t.Errorf("%s shows the secret in %s", command, name)
			}
			if !strings.Contains(out, starsNote) {
				t.Errorf("%s doesn't say that it hides the secret in %s: %s", command, name, stderr)
			}
		}
	}
	if out := succeed(t, bare+string(conform.Unhex(metadataV6Request+metadataV6OrV7+apiVersions35)), "explain", "-"); strings.Count(out, starsNote) != 1 {
		t.Errorf("frames after the login are hidden:\n%s", out)
	}
	if out := succeed(t, login, "explain", "-path", "AuthBytes", "-"); out != hex.EncodeToString([]byte(canary))+"\n" {
		t.Errorf("-path: %s", out)
	}
	if out := succeed(t, succeed(t, login, "json", "-"), "encode", "-"); out != hex.EncodeToString([]byte(login))+"\n" {
		t.Errorf("json and encode: %s", out)
	}
}

func TestStarsChangeNothingElse(t *testing.T) {
	for _, codec := range []records.Codec{records.None, records.Gzip} {
		batch := passwordBatch(t, codec, 0)
		line := metadataFetch(t, 12, batch)
		out := succeed(t, line, "explain", "-")
		if !strings.Contains(out, `"ssl.key.password"`) || !strings.Contains(out, `"*********"`) || !strings.Contains(out, "(right)") {
			t.Errorf("%v: want the name, stars and a right checksum in\n%s", codec, out)
		}
		if page := shownText(t, succeed(t, line, "page", "-")); bytes.Contains([]byte(page), batch[records.BatchHeaderSize:]) {
			t.Errorf("%v: the page has the bytes of the record", codec)
		}
	}
	batch := passwordBatch(t, records.None, 0)
	if out := succeed(t, fetchedLine(t, batch[:len(batch)-1]), "page", "-"); !strings.Contains(shownText(t, out), canary) {
		t.Error("page hides the records of another topic")
	}
	padded := string(frameOf(configChange(t, 2, "n", "v")[fastcodec.SizePrefix:] + "\x00"))
	if out := succeed(t, padded, "explain", "-"); !strings.Contains(out, "trailing bytes = 0x00") || strings.Contains(out, starsNote) {
		t.Errorf("a trailing zero is hidden:\n%s", out)
	}
	for _, resourceType := range []int{2, 8, 16, 32} { // topics, loggers, client metrics and groups
		for _, command := range []string{"explain", "page"} {
			if out := succeed(t, configChange(t, resourceType, "n", "86400000"), command, "-"); !strings.Contains(out, "86400000") || strings.Contains(out, starsNote) {
				t.Errorf("%s hides a config of type %d", command, resourceType)
			}
		}
	}
}
