package registry

import "testing"

func TestEqualSchemas(t *testing.T) {
	const f, g = `{"type":"fixed","name":"F","size":1,"x":1,"y":2}`, `{"type":"fixed","name":"G","size":1}`
	const reordered = `{"type":"fixed","name":"F","size":1,"y":2,"x":1}`
	field := func(rest string) Request {
		return text(`{"type":"record","name":"R","fields":[{"name":"a","type":"int",` + rest + `}]}`)
	}
	both, swapped := text(`["F","G"]`).using("F", "f", 1).using("G", "g", 1), text(`["F","G"]`).using("G", "g", 1).using("F", "f", 1)
	normalized := swapped
	normalized.Normalize = true
	for _, tc := range []struct {
		name         string
		stored, sent Request
		want         Code
	}{
		{"order of properties", text(f), text(reordered), 0},
		{"order of aliases", field(`"aliases":["b","c"]`), field(`"aliases":["c","b"]`), 0},
		{"inline", both, text("[" + reordered + "," + g + "]"), 0},
		{"inline with references", both, text("["+reordered+`,"G"]`).using("F", "f", 1).using("G", "g", 1), 0},
		{"another type inline", both, text("[" + f + `,{"type":"fixed","name":"G","size":2}]`), SchemaNotFound},
		{"forgotten references", both, text(both.Text), InvalidSchema},
		{"new references", text("[" + f + "," + g + "]"), both, SchemaNotFound},
		{"order of references", both, swapped, SchemaNotFound},
		{"normalized references", both, normalized, 0},
		{"doc", field(`"doc":"a"`), field(`"doc":"b"`), SchemaNotFound},
		{"default", field(`"default":1`), field(`"default":2`), SchemaNotFound},
		{"its version", text(f), text(f).with(versionProperty, "1"), 0},
		{"the next version", text(f), text(f).with(versionProperty, "2"), SchemaNotFound},
		{"no version", text(f).with("k", "v", versionProperty, "1"), text(f).with("k", "v"), 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := newTopic(t)
			r.add("f", text(f))
			r.add("g", text(g))
			stored := r.add("s", tc.stored)
			r.expect(errOf(r.Lookup("s", tc.sent, Live)), tc.want)
			if tc.want == 0 {
				if e := r.add("s", tc.sent); e.Version != 1 || e.ID != stored.ID {
					t.Errorf("registering gives version %d with the id %d", e.Version, e.ID)
				}
			}
		})
	}
}

func TestStoredSpellingsKeepTheirIDs(t *testing.T) {
	r := newTopic(t)
	spellings := []string{`{"type":"int","x":1,"y":2}`, `{"type":"int","y":2,"x":1}`}
	for i, s := range spellings {
		r.foreignSchema("s", i+1, i+1, s)
	}
	for i, s := range spellings {
		if e := r.add("s", text(" "+s)); e.ID != i+1 {
			t.Errorf("%s has the id %d", s, e.ID)
		}
	}
}

func TestStoredInvalidDefaultStaysUsable(t *testing.T) {
	r := newTopic(t)
	const begin = `{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null}`
	r.add("s", fields(""))
	r.expect(errOf(r.try("s", text(begin+`]}`))), Incompatible, "default is invalid")
	r.foreignSchema("s", 2, 2, begin+`]}`)
	r.add("s", text(begin+`]}`))
	r.add("s", text(begin+`,{"name":"b","type":"int","default":0}]}`))
	r.has("s/1=1 s/2=2 s/3=3")
}
