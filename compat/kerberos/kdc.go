package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"

	"blumfeld/integration/process"
)

// The brokers are in the first realm, which trusts the second.
const realm, partner = "EXAMPLE.TEST", "PARTNER.TEST"

// startKDC starts one process for both realms, and makes the keytabs. All programs find it through the environment.
func (s *site) startKDC(ctx context.Context) (stop func(), _ error) {
	stop = func() {}
	port, err := process.FreePort()
	if err != nil {
		return stop, err
	}
	address := process.Options{Port: port}.Addr()
	var forClients, forKDC string
	for _, r := range []string{realm, partner} {
		forClients += fmt.Sprintf("%s = {\n kdc = %s\n}\n", r, address)
		forKDC += fmt.Sprintf("%s = {\n database_name = %s\n key_stash_file = %[2]s.stash\n supported_enctypes = aes256-sha1 aes128-sha1 aes256-sha2 aes128-sha2\n}\n", r, s.path(r))
	}
	for name, value := range map[string]string{
		"KRB5_CONFIG": s.write("krb5.conf", "include "+s.write("realms.conf", "[realms]", forClients), "[libdefaults]", "default_realm = "+realm,
			"udp_preference_limit = 1", "dns_lookup_kdc = false", "dns_lookup_realm = false", "dns_canonicalize_hostname = false", "rdns = false",
			`qualify_shortname = ""`, "[domain_realm]", "localhost = "+realm),
		"KRB5_KDC_PROFILE": s.write("kdc.conf", "[kdcdefaults]", `kdc_listen = ""`, "kdc_tcp_listen = "+address, "[realms]", forKDC,
			"[logging]", "default = FILE:"+s.path("kdc.log")),
		"KRB5CCNAME":    "FILE:" + s.path("tickets"),
		"KRB5RCACHEDIR": s.dir,
		"KAFKA_OPTS":    "-XX:TieredStopAtLevel=1 -Djava.security.krb5.conf=" + s.path("krb5.conf"),
	} {
		os.Setenv(name, value)
	}
	trust := "addprinc -pw trust krbtgt/" + realm + "@" + partner
	for r, queries := range map[string][]string{
		realm: {
			trust, s.add("kafka/localhost", "kafka", ""), s.add("alice", "alice", ""), s.add("nobody", "nobody", ""),
			s.add("batch/host", "batch", "-e aes256-sha2"), s.add("stale", "stale", ""), "cpw -randkey stale",
		},
		partner: {trust, s.add("bob", "bob", "")},
	} {
		if _, err := execute(ctx, "", "kdb5_util", "-r", r, "create", "-s", "-P", "master"); err != nil {
			return stop, err
		}
		if err := administer(ctx, r, queries...); err != nil {
			return stop, err
		}
	}
	kdc := exec.Command("krb5kdc", "-n", "-r", realm, "-r", partner)
	if err := kdc.Start(); err != nil {
		return stop, err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return func() { kdc.Process.Kill(); kdc.Wait() }, await(ctx, func() error {
		nc, err := net.Dial("tcp", address)
		if err == nil {
			nc.Close()
		}
		return err
	})
}

func (s *site) keytab(name string) string { return s.path(name + ".keytab") }

// add returns the queries for a new principal with a keytab.
func (s *site) add(principal, keytab, keyTypes string) string {
	return fmt.Sprintf("addprinc -randkey +requires_preauth %s\nktadd -k %s %s %[1]s", principal, s.keytab(keytab), keyTypes)
}

func administer(ctx context.Context, realm string, queries ...string) error {
	for query := range strings.SplitSeq(strings.Join(queries, "\n"), "\n") {
		if _, err := execute(ctx, "", "kadmin.local", append([]string{"-r", realm, "-p", "admin"}, strings.Fields(query)...)...); err != nil {
			return err
		}
	}
	return nil
}
