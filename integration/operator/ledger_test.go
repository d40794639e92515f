package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"blumfeld/integration/txncheck"
)

func TestAudit(t *testing.T) {
	red := txncheck.TP{Topic: "red"}
	onDisk := holdings{0: {"red-0"}}
	// Each case has the acknowledged writes 0 and 1 at these offsets, and write 2 without an acknowledgement.
	for name, c := range map[string]struct {
		key    string
		event  func(*ledger)
		served map[int]int64 // nil: only write 1
		disks  holdings
		want   string
	}{
		"served":               {served: map[int]int64{0: 0, 1: 1}, want: "{2 0 0 0} <nil>"},
		"lost":                 {want: "1 acknowledged records of red-0 are on no disk"},
		"moved":                {served: map[int]int64{0: 5, 1: 1}, want: "at other offsets"},
		"hidden":               {disks: onDisk, want: "neither served nor named, in red-0"},
		"kept and named":       {disks: holdings{0: {"named"}}, want: "{1 1 0 0} <nil>"},
		"last copy destroyed":  {event: func(l *ledger) { l.destroyed(onDisk, nil) }, want: "{1 0 0 1} <nil>"},
		"one copy destroyed":   {event: func(l *ledger) { l.destroyed(onDisk, onDisk) }, want: "on no disk"},
		"lost before the disk": {event: func(l *ledger) { l.destroyed(holdings{1: {"red-0"}}, nil) }, want: "on no disk"},
		"accepted":             {event: func(l *ledger) { l.accept([]string{"red-0"}) }, want: "{1 0 0 1} <nil>"},
		"accepted elsewhere":   {event: func(l *ledger) { l.accept([]string{"red-1"}) }, want: "on no disk"},
		"uploaded, no disk":    {event: func(l *ledger) { l.upload(0); l.destroyed(onDisk, nil) }, want: "on no disk"},
		"uploaded, accepted":   {event: func(l *ledger) { l.upload(0); l.accept([]string{"red-0"}) }, want: "on no disk"},
		"compacted":            {key: "k", want: "{1 0 1 0} <nil>"},
		"newest value lost":    {key: "k", served: map[int]int64{0: 0}, want: "on no disk"},
		"deleted":              {event: func(l *ledger) { l.delete("red") }, want: "{1 0 1 0} <nil>"},
		"created again": {want: "from rec_3_", event: func(l *ledger) {
			l.delete("red")
			l.ack(l.add(write{to: red, topicID: [16]byte{2}}), 0, time.Time{})
		}},
	} {
		var l ledger
		w := write{to: red, topicID: [16]byte{1}, key: c.key}
		l.ack(l.add(w), 0, time.Time{})
		l.ack(l.add(w), 1, time.Time{})
		l.add(w)
		if c.event != nil {
			c.event(&l)
		}
		if c.served == nil {
			c.served = map[int]int64{1: 1}
		}
		if got := fmt.Sprint(l.audit(c.served, c.disks, func(folder string) bool { return folder == "named" })); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestSplit(t *testing.T) {
	first := receipt{node: "1", offset: 5, round: 1}
	for second, want := range map[receipt]bool{
		{node: "2", offset: 6, round: 2}:                                false, // a failover
		{node: "2", offset: 4, round: 1}:                                false, // one within a round
		{node: "2", offset: 5, round: 1, to: txncheck.TP{Partition: 1}}: false,
		{node: "2", offset: 5, round: 1}:                                true,
		{node: "2", offset: 4, round: 2}:                                true,
		{node: "2", offset: 6, round: 2, cluster: "other"}:              true,
	} {
		if err := split([]receipt{first, second}); (err != nil) != want {
			t.Errorf("%+v: got %v", second, err)
		}
	}
}

func TestDoubts(t *testing.T) {
	// Transaction 0 is aborted, but the marker of transaction 1 commits it. Transaction 2 has vanished.
	var tp txncheck.TP
	writes, records := []txncheck.Write{{To: tp}}, []txncheck.Record{{}, {Offset: 1, Txn: 1}}
	h := &txncheck.History{
		Txns: []txncheck.Txn{{Writes: writes, Outcome: txncheck.Aborted}, {Writes: writes, Outcome: txncheck.Committed}, {Writes: writes, Outcome: txncheck.Committed}},
		Log: map[txncheck.TP][]txncheck.Entry{tp: {{Record: records[0], Transactional: true}, {Record: records[1], Transactional: true},
			{Record: txncheck.Record{Offset: 2}, Control: txncheck.CommitMarker}}},
		Visible: map[txncheck.TP][]txncheck.Record{tp: records},
		Ends:    map[txncheck.TP]txncheck.End{tp: {LastStable: 3, HighWatermark: 3}},
	}
	for d, want := range map[doubts]string{{parts: 3}: "aborted read", {parts: 2, markers: 2}: "lost write", {parts: 3, markers: 1}: "<nil>"} {
		if got := fmt.Sprint(d.judge(h)); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %s", d, got, want)
		}
	}
}

func TestRecordWithoutItsMarker(t *testing.T) {
	var tp txncheck.TP
	writes, records := []txncheck.Write{{To: tp}}, []txncheck.Record{{}, {Offset: 1, Txn: 1}}
	for _, outcome := range []txncheck.Outcome{txncheck.Committed, txncheck.Aborted} {
		h := &txncheck.History{
			Txns: []txncheck.Txn{{Writes: writes, Outcome: outcome}, {Writes: writes, Outcome: txncheck.Committed}},
			Log: map[txncheck.TP][]txncheck.Entry{tp: {{Record: records[0], ProducerID: 7, Transactional: true}, {Record: records[1], Transactional: true},
				{Record: txncheck.Record{Offset: 2}, Control: txncheck.CommitMarker}}},
			Visible: map[txncheck.TP][]txncheck.Record{tp: records},
			Ends:    map[txncheck.TP]txncheck.End{tp: {LastStable: 3, HighWatermark: 3}},
		}
		for markers := range 2 {
			if err := (doubts{markers: markers}).judge(h); (err == nil) != (markers == 1 && outcome == txncheck.Committed) {
				t.Errorf("%v, with doubts about %d markers: %v", outcome, markers, err)
			}
		}
	}
}
