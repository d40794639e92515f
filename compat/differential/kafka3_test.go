package main

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestRestoredVersions(t *testing.T) {
	kafka3 := map[int16][2]int16{0: {0, 11}, 3: {0, 12}, 4: {0, 7}}
	kafka4 := map[int16][2]int16{0: {3, 13}, 3: {0, 13}, 78: {1, 2}}
	got := restoredVersions(kafka3, kafka4)
	if want := (restored{0: {0, 2}, 4: {0, 7}}); !maps.Equal(got, want) {
		t.Errorf("the restored versions are %v, want %v", got, want)
	}
	if missing := got.unadvertised(kafka4); len(missing) != 2 {
		t.Errorf("the unadvertised versions are %q, want those of both APIs", missing)
	}
}

func TestAdapt(t *testing.T) {
	const text = `
topic old 1
topic new 1 max.decompressed.message.bytes=100
row any
  Produce
row from-the-oldest v3-12
  Produce Topics=[{old}]
row newer-feature v7+
  Produce
row newer-helper
  Produce/v13
row newer-api
  ShareFetch
row newer-topic
  Produce Topics=[{new}]
`
	f, err := readFile("00_produce", text, apiKeys(), nil)
	if err != nil {
		t.Fatal(err)
	}
	old := restored{0: {1, 2}}
	common := func(key int16) (low, high int16, ok bool) { return 0, 11, key == 0 }
	var got []string
	for _, r := range plan(old.adapt([]file{f}, common), everything, old.versions) {
		if r.setup != nil {
			got = append(got, r.setup.items[0].text)
		} else {
			got = append(got, r.row.name)
		}
	}
	want := []string{"old", "produce/any", "produce/any", "produce/from-the-oldest", "produce/from-the-oldest"}
	if !slices.Equal(got, want) {
		t.Errorf("the runs are %q, want %q", got, want)
	}
}

func TestMessageSetFields(t *testing.T) {
	for _, c := range []struct {
		set, want string
		partial   bool
	}{
		{`messages(magic=0 offset=9 n=2 key=k value=null damage=short)`, `[{Offset=9 Magic=0 Attributes=0 Timestamp=-1 Key="k" Value=null}]`, true},
		{`wrap(codec=snappy offset=9 attributes=8 ts=7 messages(n=3))`,
			`[{Offset=9 Magic=1 Attributes=8 Timestamp=7 Key=null Value="v" Wrapper=v1 snappy xerial WrapperMatches=true}]`, false},
		{`wrap(codec=lz4 framing=old offset=9 ts=7 messages())`,
			`[{Offset=9 Magic=1 Attributes=0 Timestamp=1 Key=null Value="v" Wrapper=v1 lz4 04224d1860401a WrapperMatches=false}]`, false},
		{`wrap(messages(damage=crc))`, `[checksum mismatch]`, false},
	} {
		v, err := (&parser{c.set}).value()
		if err != nil {
			t.Fatal(err)
		}
		set, err := v.bytes(variables{"t0": "1"})
		if err != nil {
			t.Fatal(err)
		}
		messages, partial, err := readMessages(set)
		if err != nil || len(messages) != 1 || partial != c.partial {
			t.Fatalf("%s: %d messages, partial %v, error %v; want 1 message, partial %v", c.set, len(messages), partial, err, c.partial)
		}
		records, _ := messages[0].records(9, &symbols{})
		if got := fmt.Sprint(records); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.set, got, c.want)
		}
	}
}

// TestKafka3Parses finds syntax errors in the embedded rows and differences without starting a broker.
func TestKafka3Parses(t *testing.T) {
	if _, err := kafka3Phases(); err != nil {
		t.Error(err)
	}
	if _, _, err := kafka3Differences(); err != nil {
		t.Error(err)
	}
}
