package registry

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"blumfeld/internal/lib/heaptest"
)

func TestRecordsHaveConfluentsFormat(t *testing.T) {
	r := newTopic(t)
	r.add(":.c:a<b", text(`{"type":"string"}`))
	r.must(r.SetConfig("", Config{Level: "full"}))
	r.must(r.SetMode("s", ReadOnly, false))
	r.expect(r.deleteSubject(":.c:a<b", false), 0)
	r.expect(r.deleteSubject(":.c:a<b", true), 0)
	var got string
	for _, record := range r.records {
		got += fmt.Sprintf("%s %s|\n", record.Key, record.Value)
	}
	want := `{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} {"context":".c","tenant":"default"}|
{"keytype":"SCHEMA","subject":":.c:a<b","version":1,"magic":1} {"subject":":.c:a<b","version":1,"id":1,"schema":"\"string\"","deleted":false}|
{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}|
{"keytype":"MODE","subject":"s","magic":0} {"subject":"s","mode":"READONLY"}|
{"keytype":"DELETE_SUBJECT","subject":":.c:a<b","magic":0} {"subject":":.c:a<b","version":1}|
{"keytype":"SCHEMA","subject":":.c:a<b","version":1,"magic":1} |
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestAllTypesOfKeys(t *testing.T) {
	r := newTopic(t)
	r.foreign(`{"keytype":"NOOP","magic":0}`, "")
	r.foreign(`{"keytype":"ASSOC","resourceName":"t","subject":"a","magic":0}`, `{"subject":"a"}`)
	r.foreign(`{"keytype":"CONTEXT","tenant":"default","context":".empty","magic":0}`, `{"context":".empty"}`)
	r.foreign(`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"NONE","validateFields":true}`)
	r.foreign(`{"keytype":"MODE","magic":0}`, `{"mode":"IMPORT"}`)
	for version := 1; version <= 3; version++ {
		r.foreignSchema("a", version, version, fields(fmt.Sprint("f", version)).Text)
	}
	r.foreignSchema(":.:b", 1, 4, `"int"`)
	r.foreign(`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}`, `{"subject":"a","version":2}`)
	r.foreign(`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}`, "")
	r.foreign(`{"keytype":"DELETE_SUBJECT","subject":"b","magic":0}`, `{"subject":"b"}`)
	r.has("a/1=1- a/2=2- a/3=3 b/1=4-")
	r.foreign(`{"keytype":"CLEAR_SUBJECT","subject":"a","magic":0}`, `{"subject":"a"}`)
	r.has("a/3=3 b/1=4-")
	r.foreign(`{"keytype":"CLEAR_SUBJECT","subject":null,"magic":0}`, `{}`)
	r.has("a/3=3")
	if got := fmt.Sprint(r.Contexts(), r.EffectiveConfig("a").Level, r.EffectiveMode("a"), r.Skipped()); got != "[. .empty]NONEIMPORT0" {
		t.Error(got)
	}
	r.foreign("junk", "junk")
	r.foreign(`{"keytype":"SCHEMA","subject":"a","version":3,"magic":1}`, `{"id":"x"}`)
	r.foreignSchema("a", 4, 1<<31, `"int"`)
	r.Apply(5, r.records[5].Key, r.records[5].Value) // it was applied before
	r.has("a/3=3")
	if r.Skipped() != 3 || r.Next() != int64(len(r.records)) {
		t.Errorf("skipped %d, next %d", r.Skipped(), r.Next())
	}
}

func TestEverySpellingOfAKeyGetsATombstone(t *testing.T) {
	r := newTopic(t)
	r.foreign(`{"subject":"a","version":1,"magic":0,"keytype":"SCHEMA"}`, `{"subject":"a","version":1,"id":1,"schema":"\"int\""}`)
	r.foreign(`{"keytype": "SCHEMA", "subject": "a", "version": 1, "magic": 1}`, `{"subject":"a","version":1,"id":1,"schema":"\"int\""}`)
	r.foreign(`{"subject":"a","magic":0,"keytype":"CONFIG"}`, `{"compatibilityLevel":"NONE"}`)
	r.foreign(`{"subject":"a","magic":0,"keytype":"MODE"}`, `{"mode":"READWRITE"}`)
	r.expect(r.deleteVersion("a", 1, false), 0)
	r.expect(r.deleteVersion("a", 1, true), 0)
	r.restart(true)
	r.has("")
	r.expect(errOf(r.Config("a")), ConfigNotFound)
	r.expect(errOf(r.Mode("a")), ModeNotFound)
}

func TestOnlyRecordIsMarkedDeleted(t *testing.T) {
	r := newTopic(t)
	r.add("a", text(`"int"`))
	r.expect(r.deleteVersion("a", 1, false), 0)
	r.restart(true)
	if e, ok := r.ByID(DefaultContext, 1); !ok || e.Text != `"int"` {
		t.Errorf("got %v", e)
	}
	r.add("a", text(`"long"`))
	r.has("a/1=1- a/2=2")
}

func TestFirstSchemaKeepsAnIDThatWasGivenTwice(t *testing.T) {
	r := newTopic(t)
	r.foreignSchema("a", 1, 1, `"int"`)
	r.foreignSchema("b", 1, 1, `"string"`)
	r.expect(r.deleteVersion("a", 1, false), 0)
	r.restart(true)
	if e, _, _ := r.Find(1, "b"); e.Text != `"int"` {
		t.Errorf("the id means %s", e.Text)
	}
	r.add("b", text(`"string"`)) // a serializer must not get the id 1 for it
	r.add("c", text(`"string"`))
	r.has("a/1=1- b/1=1 b/2=2 c/1=2")
}

func TestRedpandasKeysCountOnlyAtTheirOffset(t *testing.T) {
	r := newTopic(t)
	key := `{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":%d}`
	r.foreign(fmt.Sprintf(key, 0), `{"subject":"a","version":1,"id":1,"schema":"\"int\""}`)
	r.foreign(fmt.Sprintf(key, 1), `{"subject":"a","version":1,"id":2,"schema":"\"long\""}`)
	r.has("a/1=1")
	r.foreign(fmt.Sprintf(key, 0), "")
	r.has("")
}

func TestStoredTextStaysAndIsFound(t *testing.T) {
	r := newTopic(t)
	texts := []string{
		`{"type":"record","name":"R","namespace":"my-team","fields":[{"name":"a","type":"int","default":"none"}]}`,
		`{ "type" : "long" } /* old */`,
		`no schema at all`,
		`{ "type" : "string" }`,
	}
	for i, s := range texts {
		r.foreignSchema("a", i+1, i+1, s)
	}
	for i, s := range texts {
		found, err := r.Lookup("a", text(s), Live)
		r.expect(err, 0)
		if again := r.add("a", text(s)); found.Text != s || found.ID != i+1 || again != found {
			t.Errorf("%s: found %v, registered %v", s, found, again)
		}
	}
	if e := r.add("a", text(`"string"`)); e.ID != 4 || e.Text != texts[3] {
		t.Errorf("another spelling got %v", e)
	}
	r.expect(r.deleteVersion("a", 4, false), 0)
	r.expect(errOf(r.try("a", text(`"bytes"`))), Incompatible, "version 3 is malformed", "NONE")
}

func TestStoredGUIDStays(t *testing.T) {
	r := newTopic(t)
	r.foreign(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, `{"id":1,"md5":"AQAAAAAAAAAAAAAAAAAAAA==","schema":"\"int\""}`)
	r.expect(r.deleteVersion("a", 1, false), 0)
	r.restart(true)
	if _, ok := r.ByGUID(GUID{1}); !ok {
		t.Error("the GUID has changed")
	}
}

// The expected value comes from updateHash of the entities in Confluent's Java client.
func TestGUID(t *testing.T) {
	c := Content{
		Text: `"int"`, References: []Reference{{"n", "s", 258}},
		Metadata: &Metadata{map[string][]string{"p": {"Z", "A"}}, map[string]string{"b": "2", "a": "1"}, []string{"b", "a"}},
		RuleSet: &RuleSet{
			Migration: []Rule{{Name: "m", Kind: "TRANSFORM", Mode: "UPGRADE", Type: "JSONATA", Expr: "e"}},
			Domain:    []Rule{{"d", "doc", "CONDITION", "WRITE", "CEL", []string{"Y", "X"}, map[string]string{"k": "v"}, "x", "NONE", "DLQ", true}},
		},
	}
	if got := c.Sum().String(); got != "b2326130-20c4-a7e4-2085-c510b27d478a" {
		t.Error(got)
	}
}

func (r *topic) dump() map[string]any {
	all := map[string]any{"contexts": r.Contexts(), "configs": string(encode(r.configs)), "modes": maps.Clone(r.modes)}
	for _, subject := range r.Subjects(AllContexts, WithDeleted) {
		for _, e := range r.versions(subject, WithDeleted) {
			byID, _ := r.ByID(ContextOf(subject), e.ID)
			all[fmt.Sprint(subject, "/", e.Version)] = string(encode([]any{
				e, byID.Stored, r.UsersOfID(ContextOf(subject), e.ID), r.UsersOfGUID(e.GUID), r.ReferencedBy(subject, e.Version, WithDeleted),
			}))
		}
	}
	return all
}

// After random decisions, the records give the same State with and without compaction, and no id has had two meanings.
func TestReplay(t *testing.T) {
	subjects := []string{"a", "b", "ü\"", ":.c:a", ":.c:b"}
	for seed := range uint64(10) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		r := newTopic(t)
		r.foreign(`{"subject":"a","version":1,"magic":0,"keytype":"SCHEMA"}`, `{"subject":"a","version":1,"id":1,"schema":"\"int\""}`)
		r.floors[DefaultContext] = 1
		meanings := map[ContextID]GUID{}
		for step := range 300 {
			subject := subjects[rnd.IntN(len(subjects))]
			scope := []string{subject, subject, "", ":.c:"}[rnd.IntN(4)]
			req := fields([]string{"x", "x y?", "x y? z?", "y", "y? z?"}[rnd.IntN(5)])
			if rnd.IntN(4) == 0 {
				req = req.with("k", fmt.Sprint(rnd.IntN(2)))
			} else if rnd.IntN(4) == 0 {
				req = text(`{"type":"array","items":"R"}`).using("R", "b", Latest)
			}
			var change Change
			switch rnd.IntN(12) {
			case 0, 1:
				_, change, _ = r.DeleteVersion(subject, 1+rnd.IntN(4), rnd.IntN(2) == 0)
			case 2:
				_, change, _ = r.DeleteSubject(subject, rnd.IntN(2) == 0)
			case 3:
				change, _ = r.SetConfig(scope, Config{Level: []Level{None, None, FullTransitive}[rnd.IntN(3)]})
			case 4:
				change, _ = r.SetMode(scope, []Mode{ReadWrite, ReadWrite, ReadWrite, Import}[rnd.IntN(4)], true)
			case 5:
				_, change, _ = r.DeleteMode(scope)
			case 6:
				r.try(subject, req.at(r.floors[ContextOf(subject)]+1, 1+rnd.IntN(4)))
			default:
				e, err := r.try(subject, req)
				if err != nil {
					break
				}
				if old, ok := meanings[e.contextID()]; ok && old != e.GUID {
					t.Fatalf("seed %d, step %d: the id %d was given twice", seed, step, e.ID)
				}
				meanings[e.contextID()] = e.GUID
				req.References = e.References // the Latest may have changed
				if again, ok := r.Registered(subject, req); !ok || again.ID != e.ID {
					t.Fatalf("seed %d, step %d: registered %v, found %v", seed, step, e, again)
				}
			}
			if r.commit(change); rnd.IntN(20) == 0 {
				before := r.dump()
				if r.restart(rnd.IntN(3) > 0); !reflect.DeepEqual(before, r.dump()) {
					t.Fatalf("seed %d, step %d: before\n%v\nafter\n%v", seed, step, before, r.dump())
				}
			}
		}
		if len(meanings) < 3 {
			t.Errorf("seed %d has registered only %d schemas", seed, len(meanings))
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	r := newTopic(t)
	for i := range 20 {
		r.foreignSchema("a", i+1, i+1, fmt.Sprintf(`{"type":"int","doc":"%d%s"}`, i, strings.Repeat("x", maxCached/16)))
		e, _ := r.ByID(DefaultContext, i+1)
		first, err := r.Parsed(e)
		r.expect(err, 0)
		if second, _ := r.Parsed(e); first != second || r.cache.size > maxCached {
			t.Fatalf("parsed twice: %v; %d bytes are cached", first != second, r.cache.size)
		}
	}
}

func TestParsedFollowsItsReferences(t *testing.T) {
	r := newTopic(t)
	r.foreign(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, `{"id":9,"schema":"\"R\"","references":[{"name":"R","subject":"r","version":1}]}`)
	e, _ := r.ByID(DefaultContext, 9)
	if _, err := r.Parsed(e); err == nil {
		t.Fatal("it was parsed without its reference")
	}
	r.foreignSchema("r", 1, 1, fields("x").Text)
	r.expect(errOf(r.Parsed(e)), 0)
	r.foreignSchema("r", 1, 2, `"int"`)
	if _, err := r.Parsed(e); err == nil {
		t.Fatal("it still has the replaced reference")
	}
}

// manyRecords returns 10 versions of each subject, with schemas of about 500 bytes.
func manyRecords(n int) (records []Record) {
	before, after, _ := strings.Cut(fields("f# a b c d e f? g? h? i? j? k? l? m?").Text, "#")
	for i := range n {
		s := &Stored{Content: Content{Text: fmt.Sprint(before, i, after)}}
		s.GUID = s.Sum()
		records = append(records, Entry{Subject: fmt.Sprintf("topic-%d-value", i/10), Version: i%10 + 1, ID: i + 1, Stored: s}.record())
	}
	return records
}

func load(records []Record) *State {
	s := NewState()
	for i, r := range records {
		s.Apply(int64(i), r.Key, r.Value)
	}
	return s
}

func BenchmarkLoad100000(b *testing.B) {
	records := manyRecords(100_000)
	before := heaptest.Live()
	var s *State
	for b.Loop() {
		s = load(records)
	}
	b.ReportMetric(float64(heaptest.Live()-before)/(1<<20), "MiB")
	runtime.KeepAlive(records)
	if got := s.Subjects("", Live); len(got) != len(records)/10 || !slices.IsSorted(got) {
		b.Errorf("%d subjects", len(got))
	}
}

func TestGUIDInEachContext(t *testing.T) {
	r := newTopic(t)
	for _, subject := range []string{":.staging:a", "a"} {
		r.foreignSchema(subject, 1, 1, `"int"`)
	}
	guid := (&Content{Text: `"int"`}).Sum()
	if e, _ := r.ByGUIDIn(DefaultContext, guid); e.Subject != "a" {
		t.Errorf("found it in %q, want the default context", e.Subject)
	}
	if _, ok := r.ByGUIDIn(".other", guid); ok || !r.HasGUID("a", guid) || r.HasGUID("b", guid) || r.HasGUID("a", GUID{1}) {
		t.Error("the GUID does not belong to exactly its subjects")
	}
}
