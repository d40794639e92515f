package javaregexp

import (
	"strings"
	"testing"
)

func replaceAll(pattern, replacement, text string) (string, error) {
	p, err := Compile(pattern)
	if err != nil {
		return "", err
	}
	return p.Replace(text, p.Replacement(replacement, false), true)
}

func TestMatchesAreJavas(t *testing.T) {
	for _, c := range []struct{ pattern, text, want string }{ // `want` has each match in angle brackets
		{`(?i)ks`, "KS \u212as k\u017f", "<KS> \u212as k\u017f"},
		{`(?i)[a-z]\w`, "\u212aa a\u212a Ka", "\u212aa a\u212a <Ka>"},
		{`(?i)[^k]`, "kK\u212a", "kK<\u212a>"},
		{`(?i)é`, "éÉ", "<é>É"},
		{`(?i)\p{Lu}`, "Aß1", "<A><ß>1"},
		{`(?i)\Qk.\E\x61`, "K.A KxA", "<K.A> KxA"},
		{`((?i)a)b`, "AB Ab", "AB <Ab>"},
		{`(?i:a(?-i)b)c`, "ABc AbC Abc", "ABc AbC <Abc>"},
		{`.+`, "a\rb\u0085c\u2028d\u2029e", "<a>\r<b>\u0085<c>\u2028<d>\u2029<e>"},
		{`(?s).+`, "a\r\nb", "<a\r\nb>"},
		{`\s\S`, "\v\va", "\v<\va>"},
		{`\p{Digit}\p{Punct}`, "\u0663! 3$", "\u0663! <3$>"},
		{`[]^a-]+`, "]^a-b", "<]^a->b"},
		{`a{02}`, "aaa", "<aa>a"},
		{`b$`, "b\nb", "b\n<b>"},
		{`(,OU=([^,]*))+`, "a,OU=b,OU=", "a<,OU=b,OU=>"},
	} {
		got, err := replaceAll(c.pattern, "<$0>", c.text)
		if err != nil || got != c.want {
			t.Errorf("%s: got %+q, %v; want %+q", c.pattern, got, err, c.want)
		}
	}
}

func TestRejectsWhatItCannotReproduce(t *testing.T) {
	for _, c := range []struct{ pattern, replacement, text, cause string }{
		{`(?U)\w+`, "", "", "flag U"},
		{`(a)\11`, "", "", "backreferences"},
		{`\0101`, "", "", "octal"},
		{`\v`, "", "", `\v`},
		{`[]a[b]]`, "", "", "nested classes"},
		{`[[:alpha:])]`, "", "", "nested classes"},
		{`(a*)*`, "", "", "empty string"},
		{`a(?i){2}`, "", "", "empty string"},
		{`(?:(.)b)*ab`, "$1", "xbab", "inside a repeated group"},
		{`a`, `b\`, "a", "ends with a backslash"},
		{`a$`, "", "a\n", "line terminator"},
		{`(?m)^a`, "", "b\ra", "flag m"},
		{`a\b`, "", "a\u0301", "combining mark"},
		{`a*`, "", "\U0001f600", "empty match"},
	} {
		got, err := replaceAll(c.pattern, c.replacement, c.text)
		if err == nil || !strings.Contains(err.Error(), c.cause) {
			t.Errorf("%s: got %q, %v; want an error with %q", c.pattern, got, err, c.cause)
		}
	}
}
