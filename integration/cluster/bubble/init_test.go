//go:build synctests && long

package bubble

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"blumfeld/broker"
	"blumfeld/integration/wait"
	"blumfeld/internal/clusterfile"
)

// initFile seeds a partition on each broker, so that every broker must reach the others.
const initFile = `
topics:
  prices:
    partitions: 3
    replicas: REPLICAS
    records: [{value: a, partition: 0}, {value: b, partition: 1}, {value: c, partition: 2}, {value: d, partition: 2}]
schemas:
  orders-value: {format: avro, schema: '"string"'}
users:
  shop: {password: {env: SHOP_PASSWORD}}
acls:
  - {principal: shop, allow: read, resources: ["topic:prices"]}
`

// initWith gives nodes the flag --init. If replicas is empty, the file leaves the replication factor to the cluster.
func (c *nodes) initWith(replicas string, indexes ...int) {
	c.T.Helper()
	text := strings.Replace(initFile, "REPLICAS", replicas, 1)
	text = strings.Replace(text, "    replicas: \n", "", 1)
	path := filepath.Join(c.T.TempDir(), "cluster.yaml")
	c.Check(os.WriteFile(path, []byte(text), 0o600))
	file, err := clusterfile.Load(path, func(string) string { return "secret" })
	c.Check(err)
	for _, i := range indexes {
		c.node[i].adjust = func(config *broker.Config) { config.Init = file }
	}
}

// wantInitialized checks, without waiting, that broker i knows the schema and that the seed records exist once.
func (c *nodes) wantInitialized(i int) {
	c.T.Helper()
	var versions []int
	c.askRegistry(i, "GET", "/subjects/orders-value/versions", nil, &versions)
	if !slices.Equal(versions, []int{1}) {
		c.T.Errorf("broker %d has the schema versions %v, want [1]", i+1, versions)
	}
	ends, err := kadm.NewClient(c.Client()).ListEndOffsets(c.T.Context(), "prices")
	c.Check(err)
	for partition, want := range []int64{1, 1, 2} {
		if got := ends["prices"][int32(partition)]; got.Offset != want {
			c.T.Errorf("partition %d ends at %d, want %d: %v", partition, got.Offset, want, got.Err)
		}
	}
}

func (c *nodes) hasReplicas(topic string, want int) bool {
	t, ok := c.image().Topic(topic)
	if !ok {
		return false
	}
	for _, p := range t.Partitions {
		if len(p.Replicas) != want || len(p.ISR) != want {
			return false
		}
	}
	return true
}

func (c *nodes) shareSecret() {
	for i := range c.node {
		c.share(i, sharedSecret)
	}
}

func TestInitOnAllBrokers(t *testing.T) {
	clusters := map[string]func(*testing.T) *nodes{
		"static":  func(t *testing.T) *nodes { return newNodes(t) },
		"secured": func(t *testing.T) *nodes { return securedNodes(t, "SASL_SSL", allHosts()) },
		"joined": func(t *testing.T) *nodes {
			c := newJoinable(t)
			c.shareSecret()
			return c
		},
	}
	for name, newCluster := range clusters {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newCluster(t)
				c.initWith("3", 0, 1, 2)
				for i := range 3 {
					c.launch(i)
				}
				for i := range 3 {
					wait.Until(t, "the broker is ready", c.node[i].ready.Load)
					c.wantInitialized(i)
				}
				wait.True(t, func() bool { return c.hasReplicas("prices", 3) })

				for i := range 3 {
					c.Stop(i)
					c.run(i)
					c.wantInitialized(i)
					wait.True(t, func() bool { return c.hasReplicas("prices", 3) })
				}
			})
		})
	}
}

// In a rolling restart that introduces the file, the first broker finds the registry and most partitions on others.
func TestInitOnOneBroker(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := securedNodes(t, "SASL_PLAINTEXT", nil, "offsets.topic.replication.factor=3")
		c.run(0, 1, 2)
		c.register(0, "other-value", 1)
		follower := (c.Leader("_schemas") + 1) % 3
		c.Stop(follower)
		c.initWith("3", follower)
		c.run(follower)
		c.wantInitialized(follower)

		admin := kadm.NewClient(c.Client())
		users, err := admin.DescribeUserSCRAMs(t.Context(), "shop")
		if len(users["shop"].CredInfos) == 0 {
			t.Errorf("user shop has no credentials: %v", err)
		}
		acls, err := admin.DescribeACLs(t.Context(), kadm.NewACLs().Allow("User:shop").AllowHosts().Topics("prices").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
		if err != nil || len(acls[0].Described) != 1 {
			t.Errorf("got the ACLs %+v, want one: %v", acls, err)
		}
	})
}

// The node that bootstraps a joined cluster is a single node at first, which must not cost its topics their replicas.
func TestInitOnFirstNodeAlone(t *testing.T) {
	for name, replicas := range map[string]string{"explicit": "3", "default": ""} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newJoinable(t)
				c.shareSecret()
				c.initWith(replicas, 0, 1, 2)
				c.launch(0)
				wait.Pass(2 * time.Minute)
				status, page := c.readPage(0, "/readyz")
				waits := status != http.StatusOK && strings.Contains(page, "--init") && !c.node[0].ready.Load()
				if waits != (replicas != "") {
					t.Errorf("/readyz responds with status %d: %s", status, page)
				}

				c.run(1, 2)
				wait.True(t, c.node[0].ready.Load)
				wait.True(t, func() bool { return c.hasReplicas("prices", 3) && c.hasReplicas("_schemas", 3) })
				c.wantInitialized(0)
			})
		})
	}
}

// A restarted broker becomes ready although the file needs a broker that is down, and applies it when that one returns.
func TestInitWithBrokerDown(t *testing.T) {
	damages := map[string]struct {
		replicas string
		delete   bool
	}{
		"partition offline": {replicas: "1"},
		"topic missing":     {replicas: "3", delete: true},
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := newNodes(t, "offsets.topic.replication.factor=3")
				c.initWith(damage.replicas, 0, 1)
				c.run(0, 1, 2)
				if damage.delete {
					_, err := kadm.NewClient(c.Client()).DeleteTopic(t.Context(), "prices")
					c.Check(err)
				}
				c.Stop(0)
				c.Kill(2)
				c.run(0)
				if status, page := c.readPage(0, "/readyz"); status != http.StatusOK {
					t.Errorf("/readyz responds with status %d: %s", status, page)
				}

				c.run(2)
				wait.Pass(time.Minute)
				c.wantInitialized(0)
			})
		})
	}
}
