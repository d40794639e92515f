package main

import (
	"math"
	"strconv"
	"strings"
)

// none is the text for a missing figure.
const none = "–"

// show formats a number for a reader.
func show(v float64) string { return readable(rounded(v)) }

// rounded formats a number with three significant digits. It always shows all digits of the
// integer part, and at most three decimals.
func rounded(v float64) string {
	if math.IsNaN(v) {
		return ""
	}
	digits := 0
	for size := math.Abs(v); size < 100 && digits < 3; size *= 10 {
		digits++
	}
	if math.Abs(v-math.Round(v)) < 1e-9 { // a mean of equal whole numbers
		digits = 0
	}
	return strconv.FormatFloat(v, 'f', digits, 64)
}

// readable separates the thousands of a rounded number.
func readable(text string) string {
	if text == "" {
		return none
	}
	whole, _, _ := strings.Cut(text, ".")
	for at := len(whole) - 3; at > 0 && text[at-1] != '-'; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// count formats a number with a noun: "1 group", "500 groups".
func count(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return show(float64(n)) + " " + what
}
