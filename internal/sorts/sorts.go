// Package sorts owns sorting where size matters more than speed. It must not know what it sorts.
//
// slices.SortFunc adds about 20 KB to the program for each type of struct. These functions give the same order, and share one copy of the
// algorithm. They allocate, so the paths of records keep to package slices.
package sorts

import (
	"iter"
	"slices"
	"sort"
)

// By is like slices.SortFunc.
func By[E any](s []E, compare func(a, b E) int) { sort.Sort(indexed(s, compare)) }

// StableBy is like slices.SortStableFunc.
func StableBy[E any](s []E, compare func(a, b E) int) { sort.Stable(indexed(s, compare)) }

// Collect is like slices.SortedFunc.
func Collect[E any](all iter.Seq[E], compare func(a, b E) int) []E {
	s := slices.Collect(all)
	By(s, compare)
	return s
}

type list struct {
	n    int
	less func(i, j int) bool
	swap func(i, j int)
}

func indexed[E any](s []E, compare func(a, b E) int) *list {
	return &list{len(s), func(i, j int) bool { return compare(s[i], s[j]) < 0 }, func(i, j int) { s[i], s[j] = s[j], s[i] }}
}

func (l *list) Len() int           { return l.n }
func (l *list) Less(i, j int) bool { return l.less(i, j) }
func (l *list) Swap(i, j int)      { l.swap(i, j) }
