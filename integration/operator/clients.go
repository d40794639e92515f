package operator

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/integration/process"
)

// produceTime is shorter than a round, so that one partition that waits does not hide the acknowledgements of the others.
const produceTime = 1500 * time.Millisecond

// target is a running node, as clients see it.
type target struct {
	process.Options
	name                    string // ends with its id
	secure, outside, forced bool   // see node
}

// clients keeps the Kafka clients that work. One that fails is closed, so that it retries nothing between the rounds.
type clients struct{ idle sync.Map }

// use calls f with the client that has this name.
func (c *clients) use(ctx context.Context, name string, seeds []target, f func(*kgo.Client) error, more ...kgo.Opt) (err error) {
	kept, _ := c.idle.LoadAndDelete(name)
	cl, ok := kept.(*kgo.Client)
	if !ok {
		if cl, err = newClient(seeds, more); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	end := sync.OnceFunc(cl.Close)
	stop := context.AfterFunc(ctx, end) // nothing else ends an idempotent write
	if err = f(cl); stop() && err == nil {
		c.idle.Store(name, cl)
		return nil
	}
	if end(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (c *clients) close() {
	for _, cl := range c.idle.Range {
		cl.(*kgo.Client).Close()
	}
	c.idle.Clear()
}

func newClient(seeds []target, more []kgo.Opt) (*kgo.Client, error) {
	const pause = 400 * time.Millisecond
	var addrs []string
	for _, t := range seeds {
		addrs = append(addrs, t.Addr())
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetCommit), 9) // the last one with names of topics
	opts := append(process.ClientOptions(addrs...), kgo.MaxVersions(versions), kgo.DisableClientMetrics(), kgo.MetadataMinAge(pause),
		kgo.RetryBackoffFn(func(int) time.Duration { return pause }), kgo.ProduceRequestTimeout(produceTime), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if seeds[0].secure {
		login, err := seeds[0].AdminLogin()
		if err != nil {
			return nil, err
		}
		opts = append(opts, login...)
	}
	return kgo.NewClient(append(opts, more...)...)
}

// registry calls f with a client of the node's schema registry.
func (t target) registry(f func(*sr.Client) error) error {
	transport := &http.Transport{DisableKeepAlives: true}
	opts := []sr.ClientOpt{sr.HTTPClient(&http.Client{Transport: transport}), sr.URLs("http://" + t.Addr())}
	if t.secure {
		settings, password, err := t.AdminSecrets()
		if err != nil {
			return err
		}
		transport.TLSClientConfig, opts = settings, append(opts, sr.URLs("https://"+t.Addr()), sr.BasicAuth("admin", password))
	}
	cl, err := sr.NewClient(opts...)
	if err == nil {
		err = f(cl)
	}
	if err != nil {
		return fmt.Errorf("registry of %s: %w", t.name, err)
	}
	return nil
}
