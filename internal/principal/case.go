package principal

import (
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// Case is the suffix of a rule: L for lower case, U for upper case, or empty.
type Case string

// apply uses Unicode's full case mapping, as Java does for Locale.ENGLISH. Package strings has only the simple
// mapping, which turns admİn into admin.
func (c Case) apply(name string) (string, error) {
	switch c {
	case "L":
		name, err := lowerSigmas(name)
		if err != nil {
			return "", err
		}
		return cases.Lower(language.Und).String(name), nil
	case "U":
		return cases.Upper(language.Und).String(name), nil
	}
	return name, nil
}

// lowerSigmas replaces Σ with ς at the end of a word, and with σ elsewhere. Java finds words with its BreakIterator
// instead of Unicode's Final_Sigma condition. Only the contexts that are common in names are reproduced here.
func lowerSigmas(name string) (string, error) {
	runes := []rune(name)
	for i, r := range runes {
		if r != 'Σ' {
			continue
		}
		before, after := neighbor(runes, i, -1), neighbor(runes, i, +1)
		switch {
		case before == wordBoundary || after == casedLetter:
			runes[i] = 'σ'
		case before == casedLetter && after == wordBoundary:
			runes[i] = 'ς'
		default:
			return "", errors.New("lowercasing Σ is unsupported next to a digit, symbol or combining mark")
		}
	}
	return string(runes), nil
}

type neighborKind int

const (
	unknown neighborKind = iota
	wordBoundary
	casedLetter // of the same word
)

// neighbor classifies what precedes (step -1) or follows (step +1) the letter at index i.
func neighbor(runes []rune, i, step int) neighborKind {
	at := func(i int) rune {
		if i < 0 || i >= len(runes) {
			return ' '
		}
		return runes[i]
	}
	r := at(i + step)
	if strings.ContainsRune(".-_'", r) { // one of these joins two letters
		r = at(i + 2*step)
	}
	switch {
	case strings.ContainsRune(` ,=+@/\`, r):
		return wordBoundary
	case r <= 0xffff && unicode.In(r, unicode.Lu, unicode.Ll):
		return casedLetter
	}
	return unknown
}
