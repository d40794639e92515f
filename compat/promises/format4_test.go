//go:build history

package promises

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

var (
	// withACLs stores ACLs, but lets clients without a login do everything.
	withACLs   = process.Overrides("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	withLogins = append(process.Overrides("delegation.token.secret.key=promises"), "--secure")

	shop = scram.Auth{User: "shop", Pass: "apples and pears"}
	gone = scram.Auth{User: "gone", Pass: "plums and cherries"}
)

// addShop creates a user who may use the topics and subjects that begin with shop, except for shop-secret.
func (n *nodes) addShop() {
	n.run("", "acl add shop all topic:shop*")
	n.run("", "acl add shop all topic:shop-secret --deny")
	n.run(shop.Pass, "user create shop")
	for i := range n.brokers() { // a node that knows the user also knows the earlier changes
		wait.For(n.t, func() error {
			_, _, err := n.registry(n.t.Context(), i, "GET", "/subjects", "")
			return err
		})
	}
}

// schema is a request or an answer of the registry.
type schema struct {
	ID         int              `json:"id,omitempty"`
	Type       string           `json:"schemaType,omitempty"`
	Text       string           `json:"schema"`
	References []map[string]any `json:"references,omitempty"`
}

func avro(name, fields string) schema {
	return schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, fields)}
}

func (n *nodes) register(node int, subject string, s schema) (id int) {
	n.t.Helper()
	check(n.t, json.Unmarshal([]byte(n.ask(http.StatusOK, node, "POST", "/subjects/"+subject+"/versions", asText(s))), &s))
	return s.ID
}

func (d *data) hasFormat4() bool { return d.highestID > 0 }

// addFormat4 stores users, ACLs, quotas, a delegation token and schemas. It deletes some, which must not come back.
func (d *data) addFormat4() *data {
	d.run(gone.Pass, "user create gone")
	d.run("peaches and figs", "user create billing --mechanism SCRAM-SHA-256 --iterations 8192")
	for _, line := range []string{
		"topic create shop shop-secret",
		"acl add billing consumer topic:orders group:billing --host 192.0.2.7", "acl add gone all topic:*",
		"quota set user=billing producer_byte_rate=10MiB consumer_byte_rate=20MiB", "quota set user consumer_byte_rate=1GiB",
		"quota set ip=192.0.2.7 connection_creation_rate=5", "quota set user=gone request_percentage=50",
	} {
		d.run("", line)
	}
	if d.secure {
		created := send[*kmsg.CreateDelegationTokenResponse](d, &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: -1,
			OwnerPrincipalType: kmsg.StringPtr("User"), OwnerPrincipalName: &shop.User})
		d.token = scram.Auth{User: created.TokenID, Pass: base64.StdEncoding.EncodeToString(created.HMAC), IsToken: true}
	}
	for _, line := range []string{"acl delete gone", "quota delete user=gone", "user delete gone"} {
		d.run("", line+" --yes")
	}
	d.addShop()
	d.produce(d.cl, &kgo.Record{Topic: "shop"}, &kgo.Record{Topic: "shop-secret"})

	d.register(0, "shop-value", avro("Order", ""))
	d.register(0, "shop-value", avro("Order", `{"name":"count","type":"int","default":1}`))
	basket := avro("Basket", `{"name":"order","type":"Order"}`)
	basket.References = []map[string]any{{"name": "Order", "subject": "shop-value", "version": 1}}
	d.register(0, "shop-basket-value", basket)
	d.register(0, "shop-json-value", schema{Type: "JSON", Text: `{"type":"object"}`})
	d.register(0, ":.other:shop-value", schema{Type: "PROTOBUF", Text: `syntax = "proto3"; message Order { int32 count = 1; }`})
	d.register(0, "shop-hidden-value", avro("Hidden", ""))
	d.highestID = d.register(0, "shop-gone-value", avro("Gone", ""))
	for _, subject := range []string{"shop-hidden-value", "shop-gone-value", "shop-gone-value?permanent=true"} {
		d.ask(http.StatusOK, 0, "DELETE", "/subjects/"+subject, "")
	}
	d.ask(http.StatusOK, 0, "PUT", "/config/shop-value", `{"compatibility":"FULL"}`)
	d.ask(http.StatusOK, 0, "PUT", "/mode/shop-json-value", `{"mode":"READONLY"}`)
	return d
}

func (d *data) readFormat4(f facts) {
	f["the id of the cluster"] = asText(send[*kmsg.MetadataResponse](d, kmsg.NewPtrMetadataRequest()).ClusterID)
	for _, line := range []string{"user list", "acl list", "quota list"} {
		// Always the same program asks, because a later one may print more.
		f[line] = must(d.command(limited(d.t), commits["released"].binary, 0, "", line))(d.t)
		if !strings.Contains(f[line], "billing") {
			d.t.Errorf("%s lacks the user billing: %s", line, f[line])
		}
	}
	if d.secure {
		f["delegation tokens"] = asText(send[*kmsg.DescribeDelegationTokenResponse](d, &kmsg.DescribeDelegationTokenRequest{}).TokenDetails)
	}
	for i := range d.brokers() {
		for _, path := range []string{"/subjects", "/subjects?deleted=true", "/schemas?deleted=true", "/contexts", "/subjects/:.other:shop-value/versions/1",
			"/subjects/shop-value/versions/1/referencedby", "/config/shop-value", "/mode/shop-json-value"} {
			f[fmt.Sprint(path, " on node ", i+1)] = d.ask(http.StatusOK, i, "GET", path, "")
		}
	}
}

// useFormat4 checks what no list shows: the highest id, the passwords, and that the rules have their effect.
func (d *data) useFormat4() {
	if id := d.register(0, "shop-new-value", avro("New", "")); id <= d.highestID {
		d.t.Errorf("a new schema gets the id %d, although a deleted one had %d", id, d.highestID)
	}
	d.ask(http.StatusConflict, 0, "POST", "/subjects/shop-value/versions", asText(avro("Order", `{"name":"count","type":"long","default":1}`)))
	if !d.secure {
		return
	}
	as := func(user sasl.Mechanism) *kgo.Client {
		cl := must(kgo.NewClient(kgo.SeedBrokers(d.brokers()...), kgo.DialTLSConfig(d.web.TLSClientConfig), kgo.SASL(user)))(d.t)
		d.t.Cleanup(cl.Close)
		return cl
	}
	for _, user := range []scram.Auth{shop, d.token} {
		for topic, want := range map[string]error{"shop": nil, "shop-secret": kerr.TopicAuthorizationFailed, "orders": kerr.TopicAuthorizationFailed} {
			if err := as(user.AsSha512Mechanism()).ProduceSync(limited(d.t), &kgo.Record{Topic: topic}).FirstErr(); !errors.Is(err, want) {
				d.t.Errorf("%s writes to %s: error %v, want %v", user.User, topic, err, want)
			}
		}
	}
	if err := as(gone.AsSha512Mechanism()).Ping(limited(d.t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		d.t.Errorf("the deleted user logs in: error %v, want a refusal", err)
	}
}
