package textfile

import (
	"strings"
	"unicode"
)

// TrimInvisible removes the invisible characters around the keys, values and elements of lists in a line of properties. Those inside a word
// stay, because they can belong to the name of a folder. It also returns one of the removed characters, or 0.
func TrimInvisible(line string) (rest string, removed rune) {
	if !strings.ContainsFunc(line, Invisible) {
		return line, 0
	}
	space := func(r rune) bool { return Invisible(r) || strings.ContainsRune(" \t\f", r) }
	drop := func(r rune) rune {
		if Invisible(r) {
			removed = r
			return -1
		}
		return r
	}
	var b strings.Builder
	for {
		end := strings.IndexAny(line, `=:,\`)
		if end < 0 {
			end = len(line)
		}
		inner := strings.TrimLeftFunc(line[:end], space)
		word := strings.TrimRightFunc(inner, space)
		b.WriteString(strings.Map(drop, line[:end-len(inner)]) + word + strings.Map(drop, inner[len(word):]))
		if end == len(line) {
			return b.String(), removed
		}
		b.WriteByte(line[end])
		line = line[end+1:]
	}
}

// Invisible reports whether r has no width, or looks like a space although it is none for Java.
func Invisible(r rune) bool { return r > unicode.MaxASCII && unicode.In(r, unicode.Z, unicode.Cf) }
