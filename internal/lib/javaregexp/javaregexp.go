// Package javaregexp owns Java's way to match and replace with a regular expression, as far as Go's syntax reaches. It must not know what the
// texts mean.
package javaregexp

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Pattern is a java.util.regex.Pattern.
type Pattern struct {
	alone, whole *regexp.Regexp
	// Both find the pattern, which is their group 1. `later` skips a character, so that ^ and \b see what is before the rest of a text.
	first, later *regexp.Regexp
}

// Compile refuses what Go lacks or would read in another way.
func Compile(pattern string) (*Pattern, error) {
	alone, err := regexp.Compile(pattern)
	if err != nil {
		return nil, err
	}
	if combinesClasses(pattern) {
		return nil, errors.New("[ and && in a character class need a backslash, because Java and Go read them differently")
	}
	p := &Pattern{alone: alone}
	var errs [3]error
	p.whole, errs[0] = regexp.Compile(`\A(?:` + pattern + `)\z`)
	p.first, errs[1] = regexp.Compile(`(` + pattern + `)`)
	p.later, errs[2] = regexp.Compile(`\A(?s:..*?)(` + pattern + `)`)
	return p, errors.Join(errs[:]...)
}

// combinesClasses reports whether a pattern has Java's union or intersection of character classes.
func combinesClasses(pattern string) bool {
	inClass := false
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case inClass && (c == '[' || strings.HasPrefix(pattern[i:], "&&")):
			return true
		case c == '[' || c == ']':
			inClass = c == '['
		}
	}
	return false
}

// Matches reports whether the pattern matches the whole text.
func (p *Pattern) Matches(text string) bool { return p.whole.MatchString(text) }

// Replacement is the translation of a replacement for one Pattern.
type Replacement string

// Replacement translates a replacement of Java. There, $12 is group 1 and a 2 if there are fewer than 12 groups. With keepMissing, a reference
// beyond the last group stays as text.
func (p *Pattern) Replacement(replacement string, keepMissing bool) (Replacement, error) {
	var out strings.Builder
	for rest := replacement; rest != ""; {
		c := rest[0]
		rest = rest[1:]
		switch {
		case c == '\\' && rest != "":
			out.WriteString(strings.ReplaceAll(rest[:1], "$", "$$"))
			rest = rest[1:]
		case c != '$':
			out.WriteByte(c)
		case strings.HasPrefix(rest, "{"):
			name, after, closed := strings.Cut(rest[1:], "}")
			if !closed || p.alone.SubexpIndex(name) < 0 {
				return "", fmt.Errorf("the pattern has no group %q", name)
			}
			fmt.Fprintf(&out, "${%d}", p.alone.SubexpIndex(name)+1)
			rest = after
		case rest == "" || rest[0] < '0' || rest[0] > '9':
			return "", errors.New("a $ in the replacement needs a group or a backslash")
		default:
			group, digits := 0, 0
			for ; digits < len(rest); digits++ {
				n, err := strconv.ParseUint(rest[:digits+1], 10, 16)
				if err != nil || int(n) > p.alone.NumSubexp() {
					break
				}
				group = int(n)
			}
			if digits == 0 && p.alone.NumSubexp() == 0 {
				return "", errors.New("the pattern has no groups")
			} else if digits == 0 && !keepMissing {
				return "", fmt.Errorf("the pattern has no group %c", rest[0])
			} else if digits == 0 {
				out.WriteString("$$")
			} else {
				fmt.Fprintf(&out, "${%d}", group+1)
			}
			rest = rest[digits:]
		}
	}
	return Replacement(out.String()), nil
}

// Finds reports whether the pattern matches a part of the text.
func (p *Pattern) Finds(text string) bool { return p.alone.MatchString(text) }

// Replace is Java's replaceAll or replaceFirst. Unlike Go's, it also replaces an empty match directly after another match.
func (p *Pattern) Replace(subject string, with Replacement, all bool) string {
	var out []byte
	copied := 0
	for at := 0; at <= len(subject); {
		search, base := p.first, 0
		if at > 0 {
			_, size := utf8.DecodeLastRuneInString(subject[:at])
			search, base = p.later, at-size
		}
		m := search.FindStringSubmatchIndex(subject[base:])
		if m == nil {
			break
		}
		out = search.ExpandString(append(out, subject[copied:base+m[2]]...), string(with), subject[base:], m)
		copied, at = base+m[3], base+m[3]
		if !all {
			break
		}
		if m[2] == m[3] {
			_, size := utf8.DecodeRuneInString(subject[at:])
			at += max(1, size)
		}
	}
	return string(out) + subject[copied:]
}
