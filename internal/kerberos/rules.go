package kerberos

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"blumfeld/internal/lib/javaregexp"
)

const rulesKey = "sasl.kerberos.principal.to.local.rules"

// Rules turn a principal into the name of a user.
type Rules struct {
	defaultRealm string
	list         []rule
}

// rule is DEFAULT, or RULE:[parts:format](match)s/from/to/g/flag.
type rule struct {
	text        string
	parts       int
	format      string
	match, from *javaregexp.Pattern // each can be nil
	to          string
	all         bool
	flag        string
}

// ParseRules parses the value of sasl.kerberos.principal.to.local.rules.
func ParseRules(list []string, defaultRealm string) (Rules, error) {
	syntax := regexp.MustCompile(`\ARULE:\[(\d+):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)\z`)
	rules := Rules{defaultRealm: defaultRealm}
	for _, text := range list {
		r := rule{text: text}
		if m := syntax.FindStringSubmatch(text); m != nil {
			r.format, r.to, r.all, r.flag = m[2], m[7], m[8] != "", m[9]
			var errs [3]error
			r.parts, errs[0] = strconv.Atoi(m[1])
			if m[3] != "" {
				r.match, errs[1] = javaregexp.Compile(m[4])
			}
			if m[5] != "" {
				r.from, errs[2] = javaregexp.Compile(m[6])
			}
			if err := errors.Join(errs[:]...); err != nil {
				return Rules{}, fmt.Errorf("%s: %q: %w", rulesKey, text, err)
			}
		} else if text != "DEFAULT" {
			return Rules{}, fmt.Errorf("%s: %q is neither DEFAULT nor RULE:[n:format](regexp)s/pattern/replacement/", rulesKey, text)
		}
		rules.list = append(rules.list, r)
	}
	return rules, nil
}

// Principal returns Kafka's principal for a name, such as User:alice. The first rule that matches decides.
func (rules Rules) Principal(n Name) (string, error) {
	values := append([]string{n.Realm}, n.Parts...)
	if len(n.Parts) < 1 || len(n.Parts) > 2 || slices.ContainsFunc(values, hasSeparator) {
		return "", fmt.Errorf("the principal %.200q is not NAME@REALM or NAME/HOST@REALM", n)
	}
	for _, r := range rules.list {
		user, matches, err := n.Parts[0], n.Realm == rules.defaultRealm, error(nil)
		if r.text != "DEFAULT" {
			user, matches, err = r.apply(values)
		}
		switch {
		case err != nil:
			return "", fmt.Errorf("%s: %q: %w", rulesKey, r.text, err)
		case !matches:
			continue
		case hasSeparator(user):
			return "", fmt.Errorf("%s: %q leaves a / or @ in %.200q", rulesKey, r.text, user)
		case r.flag == "L":
			// Java keeps the dot of the Turkish capital I. Go would make it a plain i, and so the name of another user.
			user = strings.ToLower(strings.ReplaceAll(user, "\u0130", "i\u0307"))
		case r.flag == "U":
			user = strings.ToUpper(user)
		}
		return "User:" + user, nil
	}
	return "", fmt.Errorf("no rule of %s matches %.200q; DEFAULT is only for the realm %q", rulesKey, n, rules.defaultRealm)
}

func hasSeparator(text string) bool { return strings.ContainsAny(text, "/@") }

// apply gets the realm and the parts of a name. As in Kafka, a wrong reference is an error only for the names that reach it.
func (r rule) apply(values []string) (user string, matches bool, _ error) {
	if r.parts != len(values)-1 {
		return "", false, nil
	}
	pieces := strings.Split(r.format, "$")
	user = pieces[0]
	for _, piece := range pieces[1:] {
		rest := strings.TrimLeft(piece, "0123456789")
		i, err := strconv.Atoi(piece[:len(piece)-len(rest)])
		if err != nil || i > r.parts {
			return "", false, fmt.Errorf("a $ in the format needs a number from 0 to %d", r.parts)
		}
		user += values[i] + rest
	}
	if r.match != nil && !r.match.Matches(user) {
		return "", false, nil
	}
	if r.from == nil || !r.from.Finds(user) {
		return user, true, nil
	}
	to, err := r.from.Replacement(r.to, false)
	return r.from.Replace(user, to, r.all), true, err
}
