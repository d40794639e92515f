package provider

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"blumfeld/broker/config"
)

const providers = `config.providers=env, file,dir,vault,classless
config.providers.env.class=` + config.EnvVarProvider + `
config.providers.file.class=` + config.FileProvider + `
config.providers.dir.class=` + config.DirectoryProvider + `
config.providers.vault.class=com.example.Vault
`

// secrets returns a directory with files for the providers.
func secrets(t *testing.T) string {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"open/zone": "north\n", "open/all.properties": "zone = süd\nurl\\:port=80", "open/broken.properties": `a=\uhunter2`,
		"open/large": strings.Repeat("x", maxContent+1), "opener/word": "hunter2", "open/marked": "\ufeffnorth",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.ToSlash(root)
}

// In the cases, @ stands for the directory of the secrets. `want` is the value of the first key, or "!" and a part of the error.
func TestResolve(t *testing.T) {
	const (
		allowlist = "\nconfig.providers.env.param.allowlist.pattern=Z|ZO.E|WO"
		onlyOpen  = "\nconfig.providers.dir.param.allowed.paths=@/open\nconfig.providers.file.param.allowed.paths=@/open/all.properties"
	)
	root := secrets(t)
	environ := []string{"ZONE=west", "WORD=hunter2", "EMPTY=", "NESTED=${env:WORD}"}
	for _, tc := range []struct{ text, want string }{
		{"broker.rack=a-${env:ZONE}-${env:ZONE}${env:EMPTY}", "a-west-west"},
		{"broker.rack=${env:NESTED}", "${env:WORD}"},
		{"broker.rack=${env:ZONE", "${env:ZONE"},
		{"broker.rack=${file:@/open/all.properties:zone}/${file:@/open/all.properties:url:port}", "süd/80"},
		{"broker.rack=${dir:@/open:zone}", "north\n"},
		{`sasl.jaas.config=Module required password="${dir:@/open:zone}";`, `Module required password="north";`},
		{"broker.rack=${dir:@/open:marked}", "north"},
		{"listener.name.a.ssl.key.password=${env:WORD}", "hunter2"},
		{"broker.rack=${env:ZONE}" + allowlist, "west"},
		{"broker.rack=${file:@/open/all.properties:zone}" + onlyOpen, "süd"},

		{"broker.rack=${env:NONE}", "!broker.rack: cannot resolve ${env:NONE}: environment variable NONE is not set"},
		{"broker.rack=${env:ZONE:east}", "!cannot have a path or a default"},
		{"broker.rack=${ZONE:-east}", `!config.providers does not list a provider "ZONE"`},
		{"broker.rack=${classless:a}", "!config.providers.classless.class is not set"},
		{"ssl.key.password=${vault:a:b}", "!cannot load Java class com.example.Vault"},
		{"num.partitions=${env:WORD}", "!num.partitions: ${env:WORD} resolves to an invalid value (INT [1,...])"},
		{"log.dirs=${env:EMPTY}", "!resolves to an invalid value"},
		{"broker.rack=${file:zone}", "!expected ${PROVIDER:FILE:KEY}"},
		{"broker.rack=${file:@/none:zone}", "!" + syscall.ENOENT.Error()},
		{"broker.rack=${file:@/open/all.properties:none}", "!has no key none"},
		{"broker.rack=${file:@/open/broken.properties:a}", "!not a valid properties file (line 1)"},
		{"broker.rack=${dir:@/open:../opener/word}", "!with no slash"},
		{"broker.rack=${dir:@:open}", "!not a regular file"},
		{"broker.rack=${dir:@/open:large}", "!larger than"},
		{"broker.rack=${env:WORD}" + allowlist, "!does not match the full variable name"},
		{"broker.rack=${env:ZONE}" + allowlist + "(", "!allowlist.pattern: error parsing regexp"},
		{"broker.rack=${dir:@/opener:word}" + onlyOpen, "!is outside of config.providers.dir.param.allowed.paths"},
		{"broker.rack=${dir:@/open/../opener:word}" + onlyOpen, "!is outside of"},
		{"broker.rack=${file:@/opener/word:a}" + onlyOpen + ",open", `!the path "open" is not absolute`},
	} {
		given, err := config.ReadProperties(strings.NewReader(providers + strings.ReplaceAll(tc.text, "@", root)))
		if err != nil {
			t.Fatal(err)
		}
		key, _, _ := strings.Cut(tc.text, "=")
		got, warnings, err := Resolve(given, environ)
		switch want, refused := strings.CutPrefix(tc.want, "!"); {
		case !refused && (err != nil || len(warnings) > 0 || got[key] != want):
			t.Errorf("%s: value %q, want %q; warnings %v, error %v", tc.text, got[key], want, warnings, err)
		case refused && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: error %v, want %q", tc.text, err, want)
		case refused && strings.Contains(err.Error(), "hunt"):
			t.Errorf("%s: the error shows a secret: %v", tc.text, err)
		}
	}
}

func TestShellVariableIsNoPlaceholder(t *testing.T) {
	got, warnings, err := Resolve(config.Properties{"log.dirs": "${HOME}/logs", "ssl.key.password": "a${b}"}, []string{"HOME=/home"})
	if err != nil || got["log.dirs"] != "${HOME}/logs" || len(warnings) != 1 || warnings[0].Key != "log.dirs" {
		t.Errorf("properties %v, warnings %v, error %v; want the same properties and a warning about log.dirs", got, warnings, err)
	}
}

// DescribeConfigs hides what Kafka hides, and a value from a client keeps its placeholder.
func TestDescribeResolved(t *testing.T) {
	given, err := config.ReadProperties(strings.NewReader(providers +
		"ssl.key.password=${env:WORD}\nlistener.name.a.plain.sasl.jaas.config=${env:WORD}\nrsm.config.token=${env:WORD}\nbroker.rack=${env:ZONE}"))
	if err != nil {
		t.Fatal(err)
	}
	resolved, _, err := Resolve(given, []string{"WORD=hunter2", "ZONE=west"})
	if err != nil {
		t.Fatal(err)
	}
	v, _, err := config.Parse(resolved)
	if err != nil {
		t.Fatal(err)
	}
	shown := map[string]bool{}
	for _, e := range v.With(map[string]string{"ssl.provider": "${env:WORD}"}, nil).DescribeBroker(nil) {
		for _, s := range append(e.Synonyms, config.Synonym{Value: e.Value}) {
			if s.Value != nil {
				shown[*s.Value] = true
			}
		}
	}
	if shown["hunter2"] || !shown["west"] || !shown["${env:WORD}"] {
		t.Errorf("shown: the secret %v, the rack %v, the client's placeholder %v; want only the last two", shown["hunter2"], shown["west"], shown["${env:WORD}"])
	}
}
