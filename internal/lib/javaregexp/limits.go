package javaregexp

import (
	"errors"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// limits lists the parts of a pattern for which Java's backtracking matcher and Go's automaton can disagree, however
// the pattern is translated.
type limits struct {
	dollar, multiline, wordBoundary bool
	// emptyLoop is a repetition whose body can match the empty string. Java ends the loop at such an iteration.
	emptyLoop bool
	// staleGroups can hold the text of another iteration than the last. Java has a fast path for a repetition whose
	// body has a fixed length, and it does not restore groups when it backtracks.
	staleGroups []int
}

// scan visits a syntax tree. `loops` has the bodies of the enclosing repetitions.
func (l *limits) scan(re *syntax.Regexp, loops []*syntax.Regexp) {
	switch re.Op {
	case syntax.OpEndText:
		l.dollar = l.dollar || re.Flags&syntax.WasDollar != 0
	case syntax.OpBeginLine, syntax.OpEndLine:
		l.multiline = true
	case syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		l.wordBoundary = true
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		isOptional := re.Op == syntax.OpRepeat && re.Min == 0 && re.Max == 1
		if !isOptional {
			l.emptyLoop = l.emptyLoop || canBeEmpty(re.Sub[0])
			loops = append(loops, re.Sub[0])
		}
	case syntax.OpCapture:
		if slices.ContainsFunc(loops, func(body *syntax.Regexp) bool { return !hasChoice(body) }) {
			l.staleGroups = append(l.staleGroups, re.Cap)
		}
	}
	for _, sub := range re.Sub {
		l.scan(sub, loops)
	}
}

func canBeEmpty(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpNoMatch:
		return false
	case syntax.OpRepeat:
		return re.Min == 0 || canBeEmpty(re.Sub[0])
	case syntax.OpAlternate, syntax.OpCapture, syntax.OpPlus:
		return slices.ContainsFunc(re.Sub, canBeEmpty)
	case syntax.OpConcat:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !canBeEmpty(sub) })
	}
	return true
}

func hasChoice(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpAlternate, syntax.OpStar, syntax.OpPlus, syntax.OpQuest:
		return true
	case syntax.OpRepeat:
		return re.Min != re.Max || hasChoice(re.Sub[0])
	}
	return slices.ContainsFunc(re.Sub, hasChoice)
}

// check returns an error if Java's result for this text could differ.
func (l *limits) check(text string) error {
	last, _ := utf8.DecodeLastRuneInString(text)
	shiftsBoundary := func(r rune) bool { return unicode.Is(unicode.Mn, r) || isSupplementary(r) }
	switch {
	case l.dollar && strings.ContainsRune(lineTerminators, last): // Java's $ also matches before it
		return errors.New("$ is unsupported for text that ends with a line terminator")
	case l.multiline && (text == "" || strings.ContainsAny(text, lineTerminators)):
		return errors.New("the flag m is unsupported for text that is empty or has a line terminator")
	case l.wordBoundary && strings.ContainsFunc(text, shiftsBoundary):
		return errors.New(`\b and \B are unsupported for text with a combining mark or a character above U+FFFF`)
	}
	return nil
}

// isSupplementary reports whether Java stores r as a surrogate pair.
func isSupplementary(r rune) bool { return utf16.RuneLen(r) == 2 }
