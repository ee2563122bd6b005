//go:build linux

// kafkawire ask, and package client, against real brokers.

package main

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/client/scram"
)

// runCommand runs kafkawire and returns its output. The error has its messages.
func (x *interop) runCommand(args ...string) ([]byte, error) {
	out, err := exec.CommandContext(x.ctx, filepath.Join(x.dir, "kafkawire"), args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%v: %w: %s", args, err, exit.Stderr)
	}
	return out, err
}

// commandFails checks that kafkawire fails with one line that names a cause.
func (x *interop) commandFails(cause string, args ...string) error {
	if _, err := x.runCommand(args...); err == nil || !strings.Contains(err.Error(), cause) || strings.Count(err.Error(), "\n") != 1 {
		return fmt.Errorf("%v: want one line with %q, got: %v", args, cause, err)
	}
	return nil
}

// ask sends every read-only request at every version over each kind of connection.
func (x *interop) ask() error {
	begun := time.Now()
	plain, sasl, secure := x.cluster.addresses(brokerPort)[0], x.cluster.addresses(securePort)[0], x.cluster.addresses(tlsPort)[0]
	bodies, err := x.askPrepare(plain)
	if err != nil {
		return err
	}
	if err := x.startProxy(round{name: "ask"}, proxyHost); err != nil {
		return err
	}
	defer x.stopProxy()
	file := func(name string) string { return filepath.Join(x.certs, name+".properties") }
	login := fmt.Sprintf("LoginModule required username=%q password=%q;", user, password)
	for name, jaas := range map[string]string{
		"PLAIN": "Plain" + login, "SCRAM-SHA-256": "Scram" + login, "SCRAM-SHA-512": "Scram" + login,
		"OAUTHBEARER": "OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=alice;",
		"PLAIN.wrong": "PlainLoginModule required username=alice password=wrong;",
	} {
		text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=" + strings.TrimSuffix(name, ".wrong") + "\nsasl.jaas.config=" + jaas
		if err := os.WriteFile(file(name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	fmt.Println("\nask: read-only APIs at all versions")
	for _, route := range []struct{ name, address, config string }{
		{"broker", plain, os.DevNull},
		{"controller", x.cluster.addresses(quorumPort)[0], os.DevNull},
		{"proxy", net.JoinHostPort(proxyHost, fmt.Sprint(firstPort)), os.DevNull},
		{"TLS", secure, file("client")},
		{"PLAIN", sasl, file("PLAIN")},
		{"SCRAM-SHA-256", sasl, file("SCRAM-SHA-256")},
		{"SCRAM-SHA-512", sasl, file("SCRAM-SHA-512")},
		{"OAUTHBEARER", sasl, file("OAUTHBEARER")},
	} {
		apis, responses, err := x.askAll(route.address, route.config, bodies)
		if err != nil {
			return fmt.Errorf("%s: %w", route.name, err)
		}
		fmt.Printf("  %-14s %d APIs, %d responses parsed\n", route.name, apis, responses)
	}
	err = errors.Join(
		x.commandFails("SASL_AUTHENTICATION_FAILED", "ask", "-bootstrap", sasl, "-config", file("PLAIN.wrong"), "Metadata"),
		x.commandFails("may expect SASL", "ask", "-bootstrap", sasl, "Metadata"),
		x.commandFails("doesn't expect SASL", "ask", "-bootstrap", plain, "-config", file("PLAIN"), "Metadata"),
		x.commandFails("may be plaintext", "ask", "-bootstrap", plain, "-config", file("client"), "Metadata"),
		x.commandFails("TLS", "ask", "-bootstrap", secure, "Metadata"),
		x.outliveSession(sasl))
	if err == nil {
		fmt.Printf("five wrong settings named, sessions renewed, %.0f s\n", time.Since(begun).Seconds())
	}
	return err
}

// askBodies returns the body of a request, or "" if it needs none.
type askBodies func(key fastcodec.APIKey, version int16) string

// askPrepare creates a topic and a SCRAM-SHA-512 user. It
// returns the bodies of requests that need a subject.
func (x *interop) askPrepare(address string) (askBodies, error) {
	salted, err := pbkdf2.Key(sha512.New, password, []byte("salt"), 4096, sha512.Size)
	if err != nil {
		return nil, err
	}
	if _, err := x.runCommand("ask", "-bootstrap", address, "AlterUserScramCredentials", fmt.Sprintf(
		`{"upsertions":[{"name":%q,"mechanism":2,"iterations":4096,"salt":"c2FsdA==","saltedPassword":%q}]}`, user, base64.StdEncoding.EncodeToString(salted))); err != nil {
		return nil, err
	}
	id, err := x.runCommand("ask", "-bootstrap", address, "-path", "Topics[0].TopicId", "CreateTopics",
		`{"topics":[{"name":"ask","assignments":[{"partitionIndex":0,"brokerIds":[1]}]}]}`)
	topicID := strings.TrimSpace(string(id))
	shareState := fmt.Sprintf(`{"groupId":"ask","topics":[{"topicId":%q,"partitions":[{"partition":0}]}]}`, topicID)
	bodies := map[fastcodec.APIKey]string{
		fastcodec.DescribeDelegationToken:    `{"owners":null}`,
		fastcodec.ListOffsets:                `{"topics":[{"name":"ask","partitions":[{"partitionIndex":0}]}]}`,
		fastcodec.OffsetForLeaderEpoch:       `{"topics":[{"topic":"ask","partitions":[{"partition":0}]}]}`,
		fastcodec.DescribeProducers:          `{"topics":[{"name":"ask","partitionIndexes":[0]}]}`,
		fastcodec.DescribeConfigs:            `{"resources":[{"resourceType":2,"resourceName":"ask"}]}`,
		fastcodec.DescribeGroups:             `{"groups":["ask"]}`,
		fastcodec.ConsumerGroupDescribe:      `{"groupIds":["ask"]}`,
		fastcodec.ShareGroupDescribe:         `{"groupIds":["ask"]}`,
		fastcodec.StreamsGroupDescribe:       `{"groupIds":["ask"]}`,
		fastcodec.DescribeShareGroupOffsets:  `{"groups":[{"groupId":"ask"}]}`,
		fastcodec.OffsetFetch:                `{"groups":[{"groupId":"ask"}]}`,
		fastcodec.DescribeTransactions:       `{"transactionalIds":["ask"]}`,
		fastcodec.FetchSnapshot:              `{"topics":[{"name":"__cluster_metadata","partitions":[{"partition":0}]}]}`,
		fastcodec.FindCoordinator:            `{"coordinatorKeys":["ask"]}`,
		fastcodec.ReadShareGroupState:        shareState,
		fastcodec.ReadShareGroupStateSummary: shareState,
	}
	return func(key fastcodec.APIKey, version int16) string {
		const fetch = `{"maxWaitMs":0,"topics":[{%q:%q,"partitions":[{"partition":0}]}]}`
		switch {
		case key == fastcodec.Fetch && version < 13:
			return fmt.Sprintf(fetch, "topic", "ask")
		case key == fastcodec.Fetch:
			return fmt.Sprintf(fetch, "topicId", topicID)
		case key == fastcodec.FindCoordinator && version < 4:
			return `{"key":"ask"}`
		case key == fastcodec.OffsetFetch && version < 8:
			return `{"groupId":"ask","topics":[{"name":"ask","partitionIndexes":[0]}]}`
		}
		return bodies[key]
	}, err
}

// askAll tries every API that the peer serves. The command itself refuses those that can
// change a cluster. A response with an error code counts as parsed.
func (x *interop) askAll(address, config string, bodies askBodies) (apis, responses int, err error) {
	type line struct {
		API     fastcodec.APIKey
		Version int16
		Body    struct {
			APIKeys []struct {
				APIKey                 fastcodec.APIKey
				MinVersion, MaxVersion int16
			}
		}
		Trailing string
	}
	send := func(key fastcodec.APIKey, version int16) (l line, _ error) {
		args := []string{"ask", "-bootstrap", address, "-config", config, "-json", "-version", fmt.Sprint(version), key.String()}
		if body := bodies(key, version); body != "" {
			args = append(args, body)
		}
		out, err := x.runCommand(args...)
		if json.Unmarshal(out, &l) != nil || l.API != key || l.Version != version || l.Trailing != "" {
			return l, fmt.Errorf("output %.200q: %v", out, err)
		}
		return l, nil
	}
	served, err := send(fastcodec.APIVersions, 3)
	for _, api := range served.Body.APIKeys {
		name := api.APIKey.String()
		reads := strings.Contains(name, "Describe") || strings.HasPrefix(name, "List")
		for version := api.MinVersion; version <= api.MaxVersion; version++ {
			_, failed := send(api.APIKey, version)
			if failed != nil && !reads && strings.Contains(failed.Error(), "can change a cluster") {
				break
			}
			err = errors.Join(err, failed)
			responses++
			if version == api.MinVersion {
				apis++
			}
		}
	}
	if responses == 0 {
		err = errors.Join(err, errors.New("no API is served"))
	}
	return apis, responses, err
}

// outliveSession uses a connection for longer than its SASL session, which lasts two seconds.
// A connection that nobody renews shows that the broker enforces that.
func (x *interop) outliveSession(address string) error {
	ctx, cancel := context.WithTimeout(x.ctx, time.Minute)
	defer cancel()
	o := client.Options{SASL: scram.SHA512(user, password)}
	conn, err := o.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	conn.SetDeadline(time.Time{}) // leave the end to the broker
	expiring, err := client.New(ctx, conn, client.Options{})
	if err != nil {
		return err
	}
	defer expiring.Close()
	renewing, err := client.Dial(ctx, address, o)
	if err != nil {
		return err
	}
	defer renewing.Close()
	for _, idle := range []time.Duration{0, 1700 * time.Millisecond, 2200 * time.Millisecond} {
		time.Sleep(idle)
		if err := renewing.Do(ctx, new(listgroups.RequestData), new(listgroups.Response)); err != nil {
			return err
		}
	}
	if expiring.Do(ctx, new(listgroups.RequestData), nil) == nil {
		return errors.New("the broker doesn't end SASL sessions")
	}
	return nil
}
