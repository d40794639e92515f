//go:build synctests && long

package secure

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
)

// With allow.everyone.if.no.acl.found, a broker without its ACLs would let everybody in. So bob asks each broker all the time, while the
// brokers restart. The first broker has not even seen the ACL before its restart.
func TestACLsHoldAcrossRestarts(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		const topic = "orders"
		s.CreateTopic(s.Client(), topic, 1)
		s.Stop(0)
		admin := kadm.NewClient(s.client(s.as("admin")))
		wait.For(t, func() error {
			created, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
			if err != nil {
				return err
			}
			return created[0].Err
		})
		// describer returns a function that asks one broker for the topic.
		describer := func(user string, broker int) func(context.Context) error {
			to := s.client(s.as(user), kgo.SeedBrokers(s.secureAddrs()[broker])).SeedBrokers()[0]
			return func(ctx context.Context) error {
				out, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(topic)}}}).RequestWith(ctx, to)
				if err != nil {
					return err
				}
				return kerr.ErrorForCode(out.Topics[0].ErrorCode)
			}
		}
		awaitRights := func(brokers ...int) {
			for _, i := range brokers {
				alice, bob := describer("alice", i), describer("bob", i)
				wait.For(t, func() error {
					if err := bob(t.Context()); !errors.Is(err, kerr.TopicAuthorizationFailed) {
						return fmt.Errorf("bob gets the error %v from broker %d", err, i+1)
					}
					return alice(t.Context())
				})
			}
		}
		awaitRights(1, 2)

		ctx, cancel := context.WithCancel(t.Context())
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		for i := range 3 {
			bob := describer("bob", i)
			asking.Go(func() {
				tick := time.NewTicker(10 * time.Millisecond)
				defer tick.Stop()
				for ; ctx.Err() == nil; <-tick.C {
					if err := bob(ctx); err == nil || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.LeaderNotAvailable) {
						t.Errorf("broker %d lets bob in: error %v", i+1, err)
						return
					}
				}
			})
		}
		s.Start(0)
		awaitRights(0, 1, 2)
		for i := range 3 {
			s.Kill(i)
		}
		s.StartAll()
		awaitRights(0, 1, 2)
	}, "allow.everyone.if.no.acl.found=true")
}
