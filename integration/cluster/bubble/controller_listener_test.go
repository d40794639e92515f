//go:build synctests

package bubble

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"blumfeld/integration/cluster"
	"blumfeld/integration/wait"
	"blumfeld/security/acl"
)

func (c *nodes) clientAt(address string, opts ...kgo.Opt) *kgo.Broker {
	return c.Client(append(opts, kgo.SeedBrokers(address))...).SeedBrokers()[0]
}

func setNodeConfig(t *testing.T, to kmsg.Requestor, node int, key, value string) error {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(node),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}
	resp, err := req.RequestWith(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func configAt(t *testing.T, to kmsg.Requestor, kind kmsg.ConfigResourceType, name, key string) (string, error) {
	t.Helper()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: []string{key}}}
	resp, err := req.RequestWith(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); err != nil {
		return "", err
	}
	return *resp.Resources[0].Configs[0].Value, nil
}

// allowAt lets a user read the configuration of the test's topic.
func allowAt(t *testing.T, to kmsg.Requestor, principal string) error {
	t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: acl.Wildcard, Operation: kmsg.ACLOperationDescribeConfigs, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	resp, err := req.RequestWith(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(resp.Results[0].ErrorCode)
}

func TestAdminAtController(t *testing.T) {
	for name, build := range map[string]func(*testing.T, ...string) *nodes{"both roles": newNodes, "one role": newNodesWithControllers} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := build(t)
				c.StartAll()
				c.CreateTopic(c.Admin, topic, 1)
				c.AwaitInSync(c.Admin, topic)
				last := len(c.node) // the node id of a controller
				to, other := c.clientAt(ip(last-1)+":9093"), c.clientAt(ip(last-2)+":9093")

				createWithDefaults(t, to, "direct")
				if got, err := configAt(t, to, kmsg.ConfigResourceTypeTopic, "direct", "cleanup.policy"); got != "delete" {
					t.Errorf("the new topic has the policy %q, error %v", got, err)
				}
				c.Check(deleteTopicAt(t, to, "direct"))

				for node, at := range map[int]*kgo.Broker{1: c.Broker(0), last - 1: other, last: to} {
					c.Check(setNodeConfig(t, to, node, "max.connections", "1234"))
					wait.Until(t, "the node has its setting", func() bool {
						got, _ := configAt(t, at, kmsg.ConfigResourceTypeBroker, fmt.Sprint(node), "max.connections")
						return got == "1234"
					})
				}
				if err := setNodeConfig(t, to, 99, "max.connections", "1234"); err != kerr.BrokerIDNotRegistered {
					t.Errorf("a setting of an unknown node: %v", err)
				}
				for key, value := range map[string]string{"cordoned.log.dirs": dataDir, "max.connections": "0", "node.id": "7"} {
					if err := setNodeConfig(t, to, 1, key, value); err != kerr.InvalidRequest {
						t.Errorf("%s=%s for another node: %v", key, value, err)
					}
				}
				if err := setNodeConfig(t, c.Broker(0), 2, "max.connections", "1"); err != kerr.InvalidRequest {
					t.Errorf("a broker changes another: %v", err)
				}

				// No handler may need the broker.
				versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), to)
				c.Check(err)
				for _, k := range versions.ApiKeys {
					if key := kmsg.Key(k.ApiKey); key != kmsg.SASLHandshake && key != kmsg.SASLAuthenticate && key != kmsg.ApiVersions {
						if _, err := to.Request(t.Context(), key.Request()); err != nil {
							t.Errorf("%s: %v", key.Name(), err)
						}
					}
				}

				c.Check(setNodeConfig(t, other, last, "max.connections.per.ip.overrides", ip(cluster.Test)+":0"))
				wait.Until(t, "the controller applies its setting", func() bool {
					_, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), c.clientAt(ip(last-1)+":9093"))
					return err != nil
				})
			})
		})
	}
}

// A login at the controller listener is not enough for the metadata.
func TestRightsAtController(t *testing.T) {
	for name, tt := range map[string]struct {
		property     string
		node, before error // of CreateAcls by a node, and of the user's DescribeConfigs without an ACL
	}{
		"authorizer":     {authorizer, nil, kerr.TopicAuthorizationFailed},
		"allow everyone": {"allow.everyone.if.no.acl.found=true", nil, kerr.TopicAuthorizationFailed},
		"no authorizer":  {"authorizer.class.name=", kerr.SecurityDisabled, kerr.ClusterAuthorizationFailed},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := securedNodes(t, "SASL_PLAINTEXT", nil, tt.property)
				c.StartAll()
				c.CreateTopic(c.Admin, topic, 1)
				as := func(user string) *kgo.Broker {
					return c.clientAt(ip(0)+":9093", kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism()))
				}
				node, user := as("node"), as("node1")
				if err := allowAt(t, user, "User:node1"); err != kerr.ClusterAuthorizationFailed {
					t.Errorf("the user gives itself a right: %v", err)
				}
				if _, err := configAt(t, user, kmsg.ConfigResourceTypeTopic, topic, "cleanup.policy"); err != tt.before {
					t.Errorf("the user without an ACL: %v, want %v", err, tt.before)
				}
				if err := allowAt(t, node, "User:node1"); err != tt.node {
					t.Fatalf("the node gives a right: %v, want %v", err, tt.node)
				}
				if _, err := configAt(t, user, kmsg.ConfigResourceTypeTopic, topic, "cleanup.policy"); (err == nil) != (tt.node == nil) {
					t.Errorf("the user afterwards: %v", err)
				}
			})
		})
	}
}
