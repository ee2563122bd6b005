// Producers that send numbered records at a steady rate, for the parts "names" and "restarts".

package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/interop/certs"
)

// The times between a feed's writes to its producer. Each write causes about one request, and
// a broker on a small machine falls behind if many producers are busy all the time.
const (
	calmEvery = 50 * time.Millisecond
	busyEvery = 2 * time.Millisecond
)

// A feed gives one producer records with the keys 0, 1, 2 and so on. The producer has its default
// settings, except for acks and TLS.
type feed struct {
	client    string // kcat, franz or java
	acks      int
	tls       uint16 // the version, or 0 for plaintext
	bootstrap string
	topic     string
	perSecond int
	busy      atomic.Bool // divides the same records among more writes

	sent atomic.Int64 // the number of records so far
	// stop ends the feed, and waits until the producer has sent the rest. It may be called again.
	stop func() error
	kill func() // ends the producer at once
}

// startFeed starts the producer of f, and sets f.stop and f.kill.
func (x *interop) startFeed(f *feed) error {
	in, out, err := os.Pipe()
	if err != nil {
		return err
	}
	ctx, kill := context.WithCancel(x.ctx)
	f.kill = kill
	ended := make(chan error, 1)
	go func() {
		defer in.Close()
		ended <- x.produceLines(ctx, f, in)
	}()
	writing, stopWriting := context.WithCancel(ctx)
	written := make(chan error, 1)
	go func() {
		defer out.Close()
		written <- f.write(writing, out)
	}()
	f.stop = sync.OnceValue(func() error {
		defer kill()
		late := time.AfterFunc(time.Minute, kill)
		defer late.Stop()
		stopWriting()
		if err := cmp.Or(<-ended, <-written); err != nil {
			return fmt.Errorf("the producer for %s: %w", f.topic, err)
		}
		return nil
	})
	return nil
}

// write writes lines KEY:VALUE until ctx ends.
func (f *feed) write(ctx context.Context, w io.Writer) error {
	value := strings.Repeat("v", 100)
	var lines []byte
	for ctx.Err() == nil {
		every := calmEvery
		if f.busy.Load() {
			every = busyEvery
		}
		lines = lines[:0]
		for range f.perSecond / int(time.Second/every) {
			lines = fmt.Appendf(lines, "%d:%s\n", f.sent.Add(1)-1, value)
		}
		if _, err := w.Write(lines); err != nil {
			return err
		}
		time.Sleep(every)
	}
	return nil
}

// produceLines runs the producer of f, which sends each line of in as a record.
func (x *interop) produceLines(ctx context.Context, f *feed, in *os.File) error {
	var cmd *exec.Cmd
	ca := filepath.Join(x.certs, "ca.pem")
	protocol := strings.Replace(tls.VersionName(f.tls), " ", "v", 1) // such as TLSv1.2
	switch f.client {
	case "franz":
		return x.franzProduces(ctx, f, in)
	case "java":
		cmd = java(ctx, x.here, x.classpath, "-Xmx128m", "Lines", f.bootstrap, f.topic, "acks", fmt.Sprint(f.acks))
		if f.tls != 0 {
			cmd.Args = append(cmd.Args, "security.protocol", "SSL", "ssl.enabled.protocols", protocol,
				"ssl.truststore.type", "PEM", "ssl.truststore.location", ca)
		}
	case "kcat":
		// Without -E, kcat exits when it has no connection.
		cmd = exec.CommandContext(ctx, "kcat", "-P", "-E", "-K:", "-b", f.bootstrap, "-t", f.topic, "-X", fmt.Sprint("acks=", f.acks))
		if f.tls != 0 {
			// librdkafka has no setting for the version, but OpenSSL does.
			file := filepath.Join(x.dir, f.topic+".cnf")
			text := "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = all\n[all]\nMaxProtocol = " + protocol + "\n"
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				return err
			}
			cmd.Env = append(os.Environ(), "OPENSSL_CONF="+file)
			cmd.Args = append(cmd.Args, "-X", "security.protocol=ssl", "-X", "ssl.ca.location="+ca)
		}
	}
	log, err := os.Create(filepath.Join(x.dir, f.topic+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdin = in
	cmd.Stderr = log
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w\n%s", err, tail(log.Name(), 2000))
	}
	return nil
}

// franzProduces is produceLines for franz-go.
func (x *interop) franzProduces(ctx context.Context, f *feed, in io.Reader) error {
	options := []kgo.Opt{kgo.SeedBrokers(f.bootstrap), kgo.DefaultProduceTopic(f.topic)}
	switch f.acks {
	case 0:
		options = append(options, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	case 1:
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	if f.tls != 0 {
		config, err := certs.Config(x.certs, "client")
		if err != nil {
			return err
		}
		config.MaxVersion = f.tls
		options = append(options, kgo.DialTLSConfig(config))
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer c.Close()
	var results kgo.FirstErrPromise
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		key, value, _ := strings.Cut(lines.Text(), ":")
		c.Produce(ctx, kgo.KeyStringRecord(key, value), results.Promise())
	}
	return errors.Join(lines.Err(), c.Flush(ctx), results.Err())
}

// stopFeeds stops all feeds.
func stopFeeds(feeds []*feed) (err error) {
	for _, f := range feeds {
		err = errors.Join(err, f.stop())
	}
	return err
}
