package main

import "slices"

// kafka4Names returns the names of what the rows use and Kafka 3.9 lacks, although ApiVersions does not show it: a topic
// config, an internal topic, and an API that is disabled by default.
func kafka4Names() []string {
	return []string{"max.decompressed.message.bytes", "__share_group_state", "ConsumerGroupHeartbeat"}
}

// adapt returns the parts of a table that apply to the restored versions. `common` has the versions that both brokers
// serve. A row that begins at Kafka 4's oldest version is extended to the restored ones. Rows and setup steps that need
// Kafka 4 are left out, and so are the files without an API.
func (r restored) adapt(table []file, common func(int16) (low, high int16, ok bool)) []file {
	keys, missing := apiKeys(), kafka4Names()
	needsKafka4 := func(s step) bool {
		key, isRequest := keys[s.verb]
		_, high, served := common(key)
		unserved := isRequest && (!served || s.version > high)
		return unserved || slices.Contains(missing, s.verb) || mentions(s.items, missing)
	}
	var adapted []file
	for _, f := range table {
		if f.subject < 0 && f.name != "prelude" {
			continue
		}
		var parts []part
		for _, p := range f.parts {
			switch {
			case p.row != nil && !slices.ContainsFunc(p.row.steps, needsKafka4):
				parts = append(parts, part{row: r.extend(f.subject, *p.row)})
			case p.setup != nil && !needsKafka4(*p.setup):
				parts = append(parts, p)
			case p.setup != nil && p.setup.verb == "topic":
				missing = append(missing, p.setup.items[0].text)
			}
		}
		f.parts = parts
		adapted = append(adapted, f)
	}
	return adapted
}

func (r restored) extend(key int16, one row) *row {
	if span, ok := r[key]; ok && one.min == span[1]+1 {
		one.min = span[0]
	}
	return &one
}

// mentions reports whether a field name or value at any depth is one of `names`.
func mentions(items []item, names []string) bool {
	return slices.ContainsFunc(items, func(it item) bool {
		return slices.Contains(names, it.name) || slices.Contains(names, it.text) || mentions(it.items, names)
	})
}
