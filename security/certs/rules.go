package certs

import (
	"fmt"
	"regexp"
	"strings"

	"blumfeld/internal/lib/javaregexp"
)

// Rules are the value of ssl.principal.mapping.rules. The first rule that matches a distinguished name turns it into the name of a user.
type Rules []rule

// rule is RULE:pattern/replacement/flag. The zero rule is DEFAULT.
type rule struct {
	pattern     *javaregexp.Pattern
	replacement javaregexp.Replacement
	flag        string
}

// ParseRules parses a list of rules.
func ParseRules(text string) (Rules, error) {
	syntax := regexp.MustCompile(`^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)
	var rules Rules
	for {
		if text = strings.TrimLeft(text, ", \t\r\n"); text == "" {
			return rules, nil
		}
		m := syntax.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("%q is neither DEFAULT nor RULE:pattern/replacement/ with an optional L or U", text)
		}
		var r rule
		if strings.HasPrefix(text, "RULE:") {
			var err error
			if r, err = newRule(m[1], m[2], m[3]); err != nil {
				return nil, fmt.Errorf("%q: %w", strings.TrimSuffix(m[0], ","), err)
			}
		}
		rules, text = append(rules, r), text[len(m[0]):]
	}
}

func newRule(pattern, replacement, flag string) (r rule, err error) {
	r.flag = flag
	if r.pattern, err = javaregexp.Compile(pattern); err == nil {
		r.replacement, err = r.pattern.Replacement(replacement, true) // Kafka keeps a reference to a missing group as text
	}
	return r, err
}

// Apply returns the name of the user with this distinguished name.
func (rules Rules) Apply(subject string) (string, error) {
	for _, r := range rules {
		if r.pattern == nil {
			return subject, nil
		}
		if !r.pattern.Matches(subject) {
			continue
		}
		name := r.pattern.Replace(subject, r.replacement, true)
		switch r.flag {
		case "L":
			name = strings.ToLower(name)
		case "U":
			name = strings.ToUpper(name)
		}
		return name, nil
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches %q", subject)
}
