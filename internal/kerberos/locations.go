package kerberos

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"blumfeld/internal/lib/system"
	"blumfeld/security/jaas"
)

// defaultKeytab returns the keytab of a JAAS module that names none, or "".
func defaultKeytab(conf Conf, java jaas.Java) string {
	if names := conf["libdefaults default_keytab_name"]; len(names) > 0 {
		return firstExisting(strings.Fields(names[0]))
	}
	if home := java["user.home"]; home != "" {
		return filepath.Join(home, "krb5.keytab")
	}
	return ""
}

// defaultCache returns the ticket cache for the case that neither the JAAS module nor KRB5CCNAME names one.
func defaultCache(conf Conf, java jaas.Java) string {
	if system.Windows { // the file of Java's kinit
		return filepath.Join(java["user.home"], "krb5cc_"+java["user.name"])
	}
	uid := strconv.Itoa(os.Getuid())
	expand := strings.NewReplacer("%{uid}", uid, "%{euid}", uid, "%{TEMP}", "/tmp")
	return cmp.Or(expand.Replace(conf.word("libdefaults default_ccache_name")), "/tmp/krb5cc_"+uid)
}

// firstExisting falls back to the first location, so that the error of reading it names a file.
func firstExisting(locations []string) string {
	if len(locations) == 0 {
		return ""
	}
	for _, location := range locations {
		if _, err := os.Stat(withoutScheme(location)); err == nil {
			return location
		}
	}
	return locations[0]
}

// withoutScheme returns the path of FILE:/path.
func withoutScheme(location string) string {
	for _, scheme := range []string{"FILE:", "WRFILE:", "ANY:FILE:"} {
		if len(location) >= len(scheme) && strings.EqualFold(location[:len(scheme)], scheme) {
			return system.PathOfURL(location[len(scheme):])
		}
	}
	return location
}
