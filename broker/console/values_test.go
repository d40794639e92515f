package console

import (
	"fmt"
	"strings"
	"testing"
)

func TestNumbers(t *testing.T) {
	for want, got := range map[string]string{
		"0":              number(0),
		"999":            number(int32(999)),
		"1,000":          number(1000),
		"18,402,113":     number(int64(18402113)),
		"-100":           number(-100),
		"-1,000":         number(-1000),
		"1 topic":        plural(1, "topic"),
		"1,000 topics":   plural(1000, "topic"),
		"999 bytes":      size(999),
		"1.0 KiB":        size(1024),
		"9.9 KiB":        size(10_180),
		"10 KiB":         size(10_190),
		"1.0 MiB":        size(1<<20 - 1),
		"2.4 GiB":        size(2_600_000_000),
		"1.0 EiB":        size(1 << 60),
		"1, 2, 3":        list([]int32{1, 2, 3}),
		"localhost:9092": shell("localhost:9092"),
		"'[::1]:9092'":   shell("[::1]:9092"),
		`'a'\''b'`:       shell("a'b"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// write writes a tree as text, in which [+ marks a folded array.
func (n *node) write(out *strings.Builder) {
	if n.Name != "" {
		fmt.Fprint(out, n.Name, ":")
	}
	if n.Items == nil {
		out.WriteString(n.Text)
		return
	}
	out.WriteString(n.Open)
	if n.Folded {
		out.WriteString("+")
	}
	for _, item := range n.Items {
		out.WriteString(" ")
		item.write(out)
	}
	out.WriteString(" " + n.Close)
}

func TestJSON(t *testing.T) {
	for text, want := range map[string]string{
		`{"b": 1, "a" : [true,null , "x, y: z"], "a":{}}`: `{ "b":1 "a":[ true null "x, y: z" ] "a":{} }`,
		` [1.50, 1e999, -0, "\u00e9\n"] `:                 `[ 1.50 1e999 -0 "\u00e9\n" ]`,
		`[[1,2,3,4,5,6,7,8,9]]`:                           `[ [+ 1 2 3 4 5 6 7 8 9 ] ]`,
		"[\"\xff\"]":                                      "[ \"\uFFFD\" ]",
		`{}`:                                              `{}`,
		``:                                                "none",
		`42`:                                              "none",
		`"text"`:                                          "none",
		`{"a":1`:                                          "none",
		`{"a":1} {}`:                                      "none",
		strings.Repeat("[", 51) + strings.Repeat("]", 51): "none", // too deep
		"[1" + strings.Repeat(",1", 100) + "]":            "none", // too many parts
	} {
		got := "none"
		if n := parseJSON([]byte(text), 100); n != nil {
			var out strings.Builder
			n.write(&out)
			got = out.String()
		}
		if got != want {
			t.Errorf("%.60q: %s, want %s", text, got, want)
		}
	}
}

func TestContent(t *testing.T) {
	for _, tc := range []struct {
		bytes, line string
		limit       int
		isText      bool
	}{
		{"hello", "hello", 10, true},
		{"Grüße", "Gr", 3, true}, // the limit is inside the character ü
		{"Gr\xc3", "4772c3", 10, false},
		{"a\x00b", "610062", 10, false},
		{"\xff\xff", "ffff", 10, false},
		{strings.Repeat("x", 400), strings.Repeat("x", lineBytes), 400, true},
	} {
		c := newContent([]byte(tc.bytes), tc.limit)
		if c.Line() != tc.line || c.IsText() != tc.isText {
			t.Errorf("%.20q: line %q, text %v; want %q, %v", tc.bytes, c.Line(), c.IsText(), tc.line, tc.isText)
		}
	}
}
