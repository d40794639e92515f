package cluster

import (
	"strings"
	"testing"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/security/acl"
)

// The node has no metadata yet, as while a cluster forms.
func TestWhoIsANode(t *testing.T) {
	const mutual, authorizer = "ssl.client.auth=requested ssl.truststore.location=ca.pem ", "authorizer.class.name=" + config.StandardAuthorizer + " "
	other, anonymous := api.Identity{Principal: "User:other"}, api.Identity{Principal: acl.Anonymous}
	for name, tt := range map[string]struct {
		protocol, properties string
		who                  api.Identity
		want                 bool
	}{
		"the own principal":                   {"SASL_SSL", authorizer, api.Identity{Principal: "User:node", Node: true}, true},
		"another user":                        {"SASL_SSL", "", other, false},
		"a super user":                        {"SASL_SSL", authorizer + "super.users=User:other", other, true},
		"a super user without an authorizer":  {"SASL_PLAINTEXT", "super.users=User:other", other, true},
		"the token of a super user":           {"SASL_SSL", "super.users=User:other", api.Identity{Principal: "User:other", ByToken: true}, false},
		"everyone is allowed":                 {"SASL_SSL", authorizer + "allow.everyone.if.no.acl.found=true", other, false},
		"a trusted certificate":               {"SSL", mutual, other, true},
		"a certificate of a public authority": {"SSL", "ssl.client.auth=required", other, false},
		"a certificate that is not listed":    {"SSL", mutual + "super.users=User:node", other, false},
		"a certificate and an authorizer":     {"SSL", mutual + authorizer, other, false},
		"an empty subject":                    {"SSL", mutual + authorizer + "super.users=User:", api.Identity{Principal: "User:"}, false},
		"no certificate":                      {"SSL", mutual + "super.users=" + acl.Anonymous, anonymous, false},
		"only encryption":                     {"SSL", "", anonymous, true},
	} {
		properties := config.Properties{}
		for _, p := range strings.Fields(tt.properties) {
			key, value, _ := strings.Cut(p, "=")
			properties[key] = value
		}
		v, _, err := config.Parse(properties)
		if err != nil {
			t.Fatal(err)
		}
		if err := checkNode(v, config.Listener{Name: "CONTROLLER", Protocol: tt.protocol}, nil, tt.who, "10.0.0.1"); (err == nil) != tt.want {
			t.Errorf("%s: the error is %v, want a node: %v", name, err, tt.want)
		}
	}
}
