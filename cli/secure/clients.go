package secure

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"unicode/utf16"

	"blumfeld/broker/config"
	"blumfeld/internal/lib/system"
	"blumfeld/internal/lib/textfile"
	"blumfeld/security/jaas"
	"blumfeld/security/sasl"
)

// loadPassword reads the password of admin. Without its file, admin gets a new one: so whoever owns the data can always get in.
func (s *Site) loadPassword() error {
	text, err := textfile.ReadFile(s.path(javaFile), maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		s.password, s.newAdmin = rand.Text(), true
		if err := s.write(newAdminFile, ""); err != nil {
			return err
		}
		if exists(s.path(removedFile)) { // this start will probably fail, and must leave the cluster's ca.pem
			return nil
		}
		return s.writeFirstClientFiles()
	}
	if err != nil {
		return err
	}
	p, _ := config.ReadProperties(strings.NewReader(text))
	module, _ := jaas.ParseModule(p[config.SASLJAASConfig.Name()])
	if s.password = module.Options["password"]; s.password == "" || module.Options["username"] != admin {
		return fmt.Errorf("%s does not contain the admin password: delete the file to generate a new password", s.path(javaFile))
	}
	_, err = os.Stat(s.path(newAdminFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.newAdmin = err == nil
	return nil
}

// withAdmin makes admin a first user. That counts only for metadata that has never had this user, for example after `recover`.
func withAdmin(p config.Properties, password string) config.Properties {
	if strings.ContainsAny(password, ",]") { // the syntax has no escapes; the user has chosen this password, so the metadata has it
		return p
	}
	p = maps.Clone(p)
	for _, mechanism := range []string{sasl.ScramSHA256, sasl.ScramSHA512} {
		p[config.BootstrapUsers.Name()] += fmt.Sprintf(` %s=[name=%s,password="%s"]`, mechanism, admin, password)
	}
	return p
}

// writeFirstClientFiles keeps the password until the broker knows its address.
func (s *Site) writeFirstClientFiles() error {
	listeners, _ := s.Values.Listeners() // Parse has checked them
	return s.writeClientFiles(fmt.Sprint("localhost:", listeners.Bound[0].Port))
}

func (s *Site) writeClientFiles(address string) error {
	const head = `# Credentials of the admin superuser. Regenerated at every startup from the password in client.properties.
bootstrap.servers=%s
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
`
	java := fmt.Sprintf(head+`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password=%s;
ssl.truststore.type=PEM
ssl.truststore.location=%s
`, address, forJava(jaas.Quote(s.password)), forJava(s.CAFile()))
	rdkafka := fmt.Sprintf(head+`sasl.username=admin
sasl.password=%s
ssl.ca.location=%s
`, address, s.password, s.CAFile())
	err := s.write(caFile, s.authority.CertificatePEM())
	err = errors.Join(err, s.write(rdkafkaFile, rdkafka))
	return errors.Join(err, s.write(javaFile, java))
}

// forJava escapes a value of a properties file, which Java reads as Latin-1.
func forJava(value string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(value, `\`, `\\`))) {
		if unit < ' ' || unit > '~' {
			fmt.Fprintf(&b, `\u%04x`, unit)
		} else {
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}

// CAFile returns the file with the certificate that clients must trust.
func (s *Site) CAFile() string { return s.path(caFile) }

// TLS returns the settings of a client that trusts the broker.
func (s *Site) TLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(s.authority.Certificate)
	return &tls.Config{RootCAs: roots}
}

// Admin returns the name and the password of the super user.
func (s *Site) Admin() (name, password string) { return admin, s.password }

// Instructions says how clients connect. It has no password, because the output of a broker often goes to a log.
func (s *Site) Instructions() string {
	return fmt.Sprintf(`Clients need SASL_SSL and SCRAM-SHA-512. The password of the admin superuser is in these files:
  blumfeld    %[4]s
  Java        the properties in %[1]s; for Kafka's tools: --command-config
  librdkafka  the properties in %[2]s
  kcat        kcat -F %[2]s -L
  franz-go    kgo.DialTLSConfig(&tls.Config{RootCAs: pool}), kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()),
              where pool contains %[3]s
Other clients need ca.pem, a user and ACLs: blumfeld user create alice; blumfeld acl add alice producer topic:orders
`, system.ShellWord(s.path(javaFile)), system.ShellWord(s.path(rdkafkaFile)), system.ShellWord(s.CAFile()),
		system.SetCommand("BLUMFELD_COMMAND_CONFIG", s.path(javaFile)))
}
