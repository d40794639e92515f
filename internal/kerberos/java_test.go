package kerberos

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/keytab"

	"blumfeld/internal/kerberos/kerberostest"
	"blumfeld/security/jaas"
)

// merge returns a keytab with the edited entries of other keytabs.
func (s *site) merge(edit func(*keytab.Entry), paths ...string) string {
	merged := keytab.Keytab{Version: 2}
	for _, path := range paths {
		table, err := keytab.Load(path)
		s.check(err)
		edit(&table.Entries[0])
		merged.Entries = append(merged.Entries, table.Entries[0])
	}
	data, err := merged.Marshal()
	s.check(err)
	return s.Write("merged-"+filepath.Base(paths[0]), string(data))
}

func TestKeytabIgnoresCase(t *testing.T) {
	inSite(t, func(s *site) {
		recase := func(e *keytab.Entry) {
			e.Principal.Realm = strings.ToLower(e.Principal.Realm)
			e.Principal.Components[0] = strings.ToUpper(e.Principal.Components[0])
		}
		s.keytab = s.merge(recase, s.keytab)
		s.restart()
		s.check(s.try(s.client("bob", s.merge(recase, s.Add("bob"+realm)))))

		both := s.merge(func(*keytab.Entry) {}, s.Add("eve"+realm), s.Add("EVE"+realm))
		for _, name := range []string{"eve", "EVE"} {
			got, _, err := s.logIn(s.client(name, both), "one.test", 0)
			if got != "User:"+name {
				s.Errorf("%s authenticates as %q: %v", name, got, err)
			}
		}
	})
}

func TestLaterKeyOfSameVersionWins(t *testing.T) {
	inSite(t, func(s *site) {
		path := s.merge(func(e *keytab.Entry) { e.KVNO = 2 }, s.Add("bob"+realm), s.Add("bob"+realm))
		s.check(s.try(s.client("bob", path)))
	})
}

func TestRealmOfUnmappedBroker(t *testing.T) {
	inSite(t, func(s *site) {
		s.java[jaas.KerberosProperty] = s.Conf("kdc", "FAR = {\nkdc = far\n}")
		s.Add("krbtgt/FAR@FAR")
		s.Add("kafka/one.test@FAR")
		s.Add("kafka/two.test@FAR")
		bob := s.client("bob@FAR", s.Add("bob@FAR"))
		wantRealm := func(host, want string) {
			ticket, err := bob.fetch(s.Context(), host)
			if ticket.Service.Realm != want {
				s.Errorf("%s: got a ticket for %v, %v; want the realm %s", host, ticket.Service, err, want)
			}
		}
		wantRealm("one.test", "FAR") // the default realm does not trust FAR yet
		s.Add("krbtgt/" + kerberostest.Realm + "@FAR")
		wantRealm("one.test", kerberostest.Realm)
		wantRealm("two.test", "FAR")
	})
}

func TestCacheVersions(t *testing.T) {
	ticket := Ticket{
		Client: Name{[]string{"a"}, "R"}, Service: grantor("R", "R"),
		Bytes: []byte("ticket"), Key: Key{Type: 18, Value: []byte("key")}, Ends: time.Unix(1, 0),
	}
	for _, version := range []byte{3, 4} {
		got, _ := parseCache([]byte(cacheOf(version, ticket)))
		if !reflect.DeepEqual(got, ticket) {
			t.Errorf("version %d: got %+v", version, got)
		}
	}
}

func TestConfInJavasSyntax(t *testing.T) {
	path := kerberostest.New(t).Write("krb5.conf", `
[ LibDefaults ]
	default_realm = 'A.TEST'
[REALMS]
	A.TEST =
	# a comment
	{ kdc = one,two:750, three ; spare
		kdc = " four "
	}
`)
	conf, err := ReadConf(jaas.Java{jaas.KerberosProperty: path})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(conf.kdcs(conf.defaultRealm()))
	if got != "[one:88 two:750 three:88 four:88]" {
		t.Errorf("got %s", got)
	}
}

func TestDefaultKeytab(t *testing.T) {
	inSite(t, func(s *site) {
		path := s.Add("bob" + realm)
		s.Conf("kdc", "[libdefaults]\ndefault_keytab_name = "+path+".missing ANY:File:"+path)
		s.check(s.try(s.client("bob", "")))

		s.Conf("kdc", "")
		s.java["user.home"] = s.TempDir()
		s.check(os.Rename(path, filepath.Join(s.java["user.home"], "krb5.keytab")))
		s.check(s.try(s.client("bob", "")))
	})
}
