package acls

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"blumfeld/internal/mirror"
	"blumfeld/security/acl"
)

// rules reads ACLs like "allow ann read topic:ord*", with commas between them.
func rules(text string) set {
	s := set{}
	for line := range strings.SplitSeq(text, ",") {
		if w := strings.Fields(line); len(w) > 0 {
			a := mirror.ACL{Permission: w[0], Principal: "User:" + w[1], Operation: w[2], Pattern: "literal", Host: "*"}
			a.ResourceType, a.ResourceName, _ = strings.Cut(w[3], ":")
			if prefix, ok := strings.CutSuffix(a.ResourceName, "*"); ok && prefix != "" {
				a.ResourceName, a.Pattern = prefix, "prefixed"
			}
			s[a.Binding()] = true
		}
	}
	return s
}

func someFacts() facts {
	return facts{
		source: set{}, local: set{}, copied: set{}, copying: []string{"_schemas", "orders"}, groups: map[string]bool{"billing": true, "ours": true},
		own: map[acl.Resource]bool{acl.Group("ours"): true, acl.TransactionalID("ours"): true},
	}
}

func TestDecide(t *testing.T) {
	const reads, writes = "allow ann read topic:orders,", "allow ann write topic:orders,"
	for name, c := range map[string]struct{ source, local, copied, confirmed, add, remove, waits string }{
		"inside":             {source: writes + "allow ann read group:billing, allow ann write transactional-id:t", add: "all"},
		"cluster":            {source: "allow ann alter cluster:kafka-cluster, allow ann create-tokens user:admin", waits: onCluster},
		"patterns":           {source: "allow ann read topic:*, deny bob read topic:orders*", waits: manyNames},
		"internal":           {source: "allow ann read topic:__consumer_offsets, allow ann delete topic:_schemas", waits: internal},
		"other names":        {source: "allow ann read topic:x, allow ann read group:x, allow ann write transactional-id:x", waits: notMirrored},
		"used here":          {source: writes + "allow ann read group:ours, allow ann write transactional-id:ours, deny ann read topic:done", add: writes, waits: usedHere},
		"reserved here":      {source: "allow ann read group:billing", local: "allow bob read group:bill*", waits: usedHere},
		"unknown fence":      {source: "deny * write topic:orders, deny * read group:billing", waits: likeFence},
		"confirmed":          {source: "allow ann read topic:*, allow bob read topic:*", confirmed: "allow ann read topic:*", add: "allow ann read topic:*", waits: manyNames},
		"its Deny waits":     {source: reads + writes + "deny * read topic:ord*", confirmed: reads, add: writes},
		"its Deny comes":     {source: reads + "deny * read topic:ord*", confirmed: "deny * read topic:ord*", add: "all"},
		"was here before":    {source: reads, local: reads + writes},
		"gone":               {copied: reads + "allow ann read group:billing", remove: reads + "allow ann read group:billing"},
		"a wider Deny waits": {source: reads + "deny ann read topic:*", copied: reads + "deny ann read topic:orders"},
		"promoted":           {copied: reads + "allow ann read topic:done, allow ann read group:g, allow bob read topic:*, deny bob read topic:orders", remove: reads},
	} {
		f := someFacts()
		f.source, f.local, f.copied, f.confirmed, f.promoted = rules(c.source), rules(c.local), rules(c.copied), rules(c.confirmed), []string{"done"}
		if c.add == "all" {
			c.add = c.source
		}
		d := decide(f)
		if slices.Reverse(d.remove); !slices.Equal(d.add, denialsFirst(rules(c.add))) || !slices.Equal(d.remove, denialsFirst(rules(c.remove))) {
			t.Errorf("%s: adds %v and removes %v", name, d.add, d.remove)
		}
		for b, reason := range d.waiting {
			if c.waits != "" && reason != c.waits {
				t.Errorf("%s: %v waits because %s", name, b, reason)
			}
		}
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

type request struct {
	acl.Client
	acl.Resource
	op acl.Operation
}

// granted asks the authorizer itself.
func granted(s set) map[request]bool {
	index, all := acl.NewIndex(maps.Keys(s)), map[request]bool{}
	for _, c := range []acl.Client{{Principal: "User:ann", Host: "10.0.0.1"}, {Principal: "User:ann", Host: "10.0.0.2"}, {Principal: "User:bob", Host: "10.0.0.1"}} {
		for _, r := range []acl.Resource{acl.Topic("orders"), acl.Topic("other"), acl.Topic("ours"), acl.Group("billing"), acl.Group("ours"), acl.Cluster()} {
			for _, op := range []acl.Operation{acl.Read, acl.Write, acl.Describe} {
				if (acl.Policy{}).Decide(index, c, op, r).Allowed {
					all[request{c, r, op}] = true
				}
			}
		}
	}
	return all
}

// A source changes its ACLs at random, the user confirms some, and a topic is promoted on the way.
func TestNoStepWidensAccess(t *testing.T) {
	for seed := range uint64(200) {
		r, f := rand.New(rand.NewPCG(seed, 0)), someFacts()
		f.copying = []string{"orders", "other"}
		confirms := seed%2 == 0
		for round := range 12 {
			if round == 8 {
				f.copying, f.promoted = f.copying[:1], f.copying[1:]
			}
			f.confirmed = set{}
			for _, b := range denialsFirst(f.source) {
				if f.confirmed[b] = confirms && r.IntN(2) == 0; r.IntN(4) == 0 {
					delete(f.source, b)
				}
			}
			for range 4 {
				for b := range rules(pick(r, "allow ", "allow ", "deny ") + pick(r, "ann ", "bob ", "* ") + pick(r, "read ", "write ", "describe ", "all ") + pick(r,
					"topic:orders", "topic:orders", "topic:other", "topic:ours", "topic:o*", "topic:or*", "topic:*", "group:billing", "group:ours", "group:*", "cluster:kafka-cluster")) {
					b.Host = pick(r, "*", "*", "10.0.0.1", "10.0.0.2", "10.0.0.0/8")
					f.source[b] = true
				}
			}
			d, before, atSource := decide(f), granted(f.copied), granted(f.source)
			for i, b := range slices.Concat(d.add, d.remove) {
				if f.copied[b] = true; i >= len(d.add) {
					delete(f.copied, b)
				}
				now := granted(f.copied)
				for q := range now {
					if !before[q] && !atSource[q] || !confirms && (q.Name == "ours" || q.Type == acl.ClusterType) {
						t.Fatalf("seed %d: the change of %v allows %v", seed, b, q)
					}
				}
				for q := range before {
					if round >= 8 && !confirms && q.Name == "other" && !now[q] {
						t.Fatalf("seed %d: the change of %v takes %v from a promoted topic", seed, b, q)
					}
				}
			}
			if again := decide(f); len(again.add)+len(again.remove) > 0 {
				t.Fatalf("seed %d: a repetition changes %+v", seed, again)
			}
			if round == 7 && confirms {
				f.confirmed = f.source
				if d := decide(f); len(d.waiting) > 0 || len(f.copied)+len(d.add)-len(d.remove) != len(f.source) {
					t.Fatalf("seed %d: with all confirmed, %+v does not lead to the source's ACLs", seed, d)
				}
			}
		}
	}
}
