package container

import (
	"strings"
	"testing"
)

func TestBackslashes(t *testing.T) {
	const line = "LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG"
	for _, tc := range []struct {
		name, value string
		want        string // "": the value itself
		warns       bool
	}{
		{line, "M required \\\n  a=\"b\";\n", `M required a="b";`, false},
		{line, "M required \\\r\n  a=\"b\";\r\n", `M required a="b";`, false},
		{line, `M required \ a="ü\\\\c";`, `M required  a="ü\\c";`, false},
		{line, `M\ required a="b";`, `M required a="b";`, false},
		{line, `M required a\=\"b\";`, `M required a="b";`, false},
		{line, `M required \na="b";`, "M required \na=\"b\";", false},
		{line, `M required a="b\\c\"";`, "", true},
		{line, "M required\n a=\"b\\\\c\";", "", false},
		{"LISTENERS", "A\\://:1,\\\n B://:2", "A://:1,B://:2", false},
		{"LISTENER_SECURITY_PROTOCOL_MAP", `A:SSL,\ B:SSL`, "A:SSL, B:SSL", false},
		{"NUM_PARTITIONS", `\u0033`, "3", false},
		{"LISTENER_NAME_IN_SSL_KEYSTORE_KEY", `-----BEGIN A-----\nQQ\=\=\n`, "-----BEGIN A-----\nQQ==\n", false},
		{"SSL_TRUSTSTORE_CERTIFICATES", "subject=O=a\\, b\n-----BEGIN A-----\n", "", false},
		{"SSL_PRINCIPAL_MAPPING_RULES", `RULE:CN=(\\w+)/$1/,\ DEFAULT`, `RULE:CN=(\w+)/$1/, DEFAULT`, false},
		{"SSL_PRINCIPAL_MAPPING_RULES", `RULE:CN=(\w+)/$1/`, "", true},
		{"SUPER_USERS", "User:a;\\\n User:b", "User:a;User:b", false},
		{"SUPER_USERS", `User:O=a\, b;User:c`, "", true},
		{"SASL_OAUTHBEARER_JWKS_ENDPOINT_URL", `file\:/keys`, "file:/keys", false},
		{"SSL_KEY_PASSWORD", `a\nb\`, "", true},
		{"SSL_KEY_PASSWORD", `a\user`, "", false},
		{"LOG_DIRS", `/a\ b`, "", true},
	} {
		if tc.want == "" {
			tc.want = tc.value
		}
		for _, prefix := range []string{"KAFKA_", bitnamiPrefix} {
			p, warnings := Properties([]string{prefix + tc.name + "=" + tc.value}, prefix)
			if got := p[strings.ToLower(strings.ReplaceAll(tc.name, "_", "."))]; got != tc.want || (len(warnings) > 0) != tc.warns {
				t.Errorf("%s%s=%q gives %q, want %q; warnings: %v", prefix, tc.name, tc.value, got, tc.want, warnings)
			}
		}
	}
}
